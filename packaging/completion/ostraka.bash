# Completion of ostraka for bash: source it, or put it into
# /usr/share/bash-completion/completions/ostraka. Made by 'ostraka completion bash'.
_ostraka() {
  local current=${COMP_WORDS[COMP_CWORD]} path='' words='' word
  for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    [[ $word == -* ]] && break
    path="${path:+$path }$word"
  done
  case ${COMP_WORDS[COMP_CWORD-1]} in
    --config|--aclfile|--data-dir|--peer-secret|--requirepass-file|--password-file|--tls-cert-file|--tls-key-file|--tls-ca-cert-file|--cacert|--cert|--key) COMPREPLY=($(compgen -f -- "$current")); return ;;
    --consistency) COMPREPLY=($(compgen -W 'linearizable stale bounded:500ms' -- "$current")); return ;;
    --log-level) COMPREPLY=($(compgen -W 'debug info warning error off' -- "$current")); return ;;
  esac
  case $path in
    '') words='--help --version backup bench check completion del demo export get import keyspace lab leader manual member node put recover scan server shard sim status txn version' ;;
    'server') words='--aclfile --advertise --advertise-redis-cluster --cache-mb --client-memory-mb --clock-offset-ms --cluster --config --copy-mb --data-dir --dead-after --engine --help --http --http-tls --insecure --join --label --lease --log-io --log-level --name --peer --peer-secret --peer-tls --raise-version-after --reactors --redis --redis-cluster --redis-cluster-tls --redis-tls --requirepass --requirepass-file --scrub-mb --tls-auth-clients --tls-ca-cert-file --tls-cert-file --tls-key-file' ;;
    'demo') words='--engine --help --keep --nodes' ;;
    'status') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls' ;;
    'leader') words='--help transfer' ;;
    'leader transfer') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls --to' ;;
    'member') words='--help add list promote remove' ;;
    'member list') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls' ;;
    'member add') words='--address --cacert --cert --endpoint --help --json --key --name --password --password-file --peer --tls' ;;
    'member promote') words='--cacert --cert --endpoint --help --json --key --name --password --password-file --tls' ;;
    'member remove') words='--cacert --cert --endpoint --help --json --key --name --password --password-file --tls' ;;
    'node') words='--help drain label list remove undrain' ;;
    'node list') words='--cacert --cert --endpoint --help --json --key --load --password --password-file --tls' ;;
    'node drain') words='--cacert --cert --endpoint --help --json --key --name --no-wait --password --password-file --tls' ;;
    'node undrain') words='--cacert --cert --endpoint --help --json --key --name --password --password-file --tls' ;;
    'node remove') words='--cacert --cert --endpoint --force --help --json --key --name --password --password-file --tls' ;;
    'node label') words='--cacert --cert --endpoint --help --json --key --name --password --password-file --tls' ;;
    'keyspace') words='--help alter create drop list show' ;;
    'keyspace list') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls' ;;
    'keyspace create') words='--alone-after --cacert --cert --commit-wait --conflict --db --endpoint --help --history --json --key --mode --name --partition --password --password-file --prefer-leader --read --reads --replicas --replication --shards --split-at --split-bytes --split-ops --spread --sync --tls --write' ;;
    'keyspace drop') words='--cacert --cert --endpoint --help --json --key --name --password --password-file --tls --yes' ;;
    'keyspace show') words='--cacert --cert --endpoint --help --json --key --name --password --password-file --tls' ;;
    'keyspace alter') words='--alone-after --as --cacert --cert --commit-wait --conflict --db --endpoint --help --history --json --key --mode --name --no-wait --partition --password --password-file --prefer-leader --read --reads --replicas --replication --shards --split-at --split-bytes --split-ops --spread --sync --tls --write' ;;
    'shard') words='--help list merge move recover split transfer unpin verify' ;;
    'shard list') words='--cacert --cert --endpoint --help --json --key --keyspace --node --password --password-file --tls' ;;
    'shard split') words='--at --cacert --cert --endpoint --help --json --key --password --password-file --shard --tls' ;;
    'shard merge') words='--cacert --cert --endpoint --help --json --key --password --password-file --shard --tls' ;;
    'shard move') words='--cacert --cert --endpoint --force --from --help --json --key --no-wait --password --password-file --pin --shard --tls --to' ;;
    'shard transfer') words='--cacert --cert --endpoint --help --json --key --password --password-file --pin --shard --tls --to' ;;
    'shard unpin') words='--cacert --cert --endpoint --help --json --key --password --password-file --shard --tls' ;;
    'shard recover') words='--cacert --cert --dry-run --endpoint --force --help --json --key --password --password-file --shard --tls --yes' ;;
    'shard verify') words='--cacert --cert --endpoint --help --json --key --keyspace --password --password-file --shard --tls' ;;
    'recover') words='--data-dir --engine --help --yes' ;;
    'get') words='--any --cacert --cert --consistency --db --endpoint --help --key --password --password-file --tls' ;;
    'put') words='--cacert --cert --db --endpoint --expire-ms --help --key --password --password-file --tls' ;;
    'del') words='--cacert --cert --db --endpoint --help --key --password --password-file --tls' ;;
    'scan') words='--any --cacert --cert --consistency --db --endpoint --help --key --limit --password --password-file --tls --values' ;;
    'txn') words='--at --cacert --cert --db --endpoint --help --key --locking --password --password-file --readonly --snapshot --tls' ;;
    'backup') words='--help create list restore verify' ;;
    'backup create') words='--any-clocks --cacert --cert --endpoint --file-mb --full --help --key --lease --password --password-file --patience --rate-mb --skip-absent --tls' ;;
    'backup list') words='--help --json' ;;
    'backup verify') words='--help --point' ;;
    'backup restore') words='--at --cacert --cert --db --endpoint --help --http --key --keyspace --password --password-file --point --spool --tls' ;;
    'import') words='--cacert --cert --endpoint --finish --follow --help --key --password --password-file --replace --source-cacert --source-cert --source-key --spool --tls' ;;
    'export') words='--cacert --cert --endpoint --force --help --key --password --password-file --tls' ;;
    'bench') words='--age --backlog --balance --cacert --cert --check-writes --clients --command --consistency --db --distribution --duration --etcd --help --json --key --keys --load --password --password-file --pipeline --rate --read-ratio --redis --seed --tls --value-size --warmup --weights --zookeeper' ;;
    'sim') words='--add --engine --from --help --jobs --json --list --lose --mutant --mutants --nodes --placement --plant --plant-each --replicas --runs --scenario --seconds --seed --shards --to --trace --zipf --zones' ;;
    'check') words='--help --json --level --model' ;;
    'lab') words='--help export list run serve show' ;;
    'lab list') words='--help' ;;
    'lab show') words='--help' ;;
    'lab run') words='--animated --do --help --out --scenario --seed --set' ;;
    'lab serve') words='--help --http' ;;
    'lab export') words='--help --site' ;;
    'version') words='--help' ;;
    'completion') words='--help' ;;
    'manual') words='--all --help --table' ;;
  esac
  COMPREPLY=($(compgen -W "$words" -- "$current"))
}
complete -F _ostraka ostraka
