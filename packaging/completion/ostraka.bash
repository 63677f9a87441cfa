# Completion of ostraka for bash: source it, or put it into
# /usr/share/bash-completion/completions/ostraka. Made by 'ostraka completion bash'.
_ostraka() {
  local current=${COMP_WORDS[COMP_CWORD]} path='' words='' word
  for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
    [[ $word == -* ]] && break
    path="${path:+$path }$word"
  done
  case ${COMP_WORDS[COMP_CWORD-1]} in
    --config|--aclfile|--audit-dir|--backup-dir|--data-dir|--peer-secret|--requirepass-file|--password-file|--standby-password-file|--standby-ca-cert-file|--lock-password-file|--lock-ca-cert-file|--tls-cert-file|--tls-key-file|--tls-ca-cert-file|--cacert|--cert|--key) COMPREPLY=($(compgen -f -- "$current")); return ;;
    --consistency) COMPREPLY=($(compgen -W 'linearizable stale bounded:500ms' -- "$current")); return ;;
    --log-level) COMPREPLY=($(compgen -W 'debug info warning error off' -- "$current")); return ;;
  esac
  case $path in
    '') words='--help --version backup bench cert changes check cluster completion debug del demo export fork get import key keyspace lab leader manual node put recover revocation scan server shard sim site standby status store txn user version' ;;
    'server') words='--aclfile --advertise --advertise-etcd --advertise-redis-cluster --audit-dir --audit-mb --backup-continuous --backup-dir --backup-every --backup-full-every --backup-keep --backup-password-file --backup-rate-mb --backup-user --block-cache-mb --cache-mb --client-memory-mb --clock-offset-ms --cluster --config --copy-mb --data-dir --dead-after --discover --encryption-key-file --engine --etcd --etcd-client-names --etcd-max-request-bytes --etcd-max-txn-ops --etcd-progress-interval --etcd-tls --help --http --http-tls --insecure --join --label --lease --lease-reads --lock-ca-cert-file --lock-password-file --lock-user --log-format --log-io --log-level --max-clock-offset-ms --name --peer --peer-secret --peer-tls --raise-version-after --reactors --redis --redis-cluster --redis-cluster-tls --redis-keyspace --redis-keyspace-tls --redis-tls --requirepass --requirepass-file --scrub-mb --sentinel-announce --sentinel-name --sentinel-roles --snapshot-rate-mb --standby-ca-cert-file --standby-password-file --standby-user --store-backlog-mb --store-cache-mb --store-collect-every --store-flush-after --store-key-file --store-memory-mb --tls-auth-clients --tls-ca-cert-file --tls-cert-file --tls-key-file --verify-hours' ;;
    'demo') words='--engine --help --keep --nodes' ;;
    'status') words='--cacert --cert --check --endpoint --help --json --key --password --password-file --tls --user' ;;
    'get') words='--any --cacert --cert --consistency --db --endpoint --help --key --password --password-file --tls --user' ;;
    'put') words='--cacert --cert --db --endpoint --expire-ms --help --key --password --password-file --tls --user' ;;
    'del') words='--cacert --cert --db --endpoint --help --key --password --password-file --prefix --tls --user' ;;
    'scan') words='--any --cacert --cert --consistency --db --endpoint --from --help --key --lease --limit --password --password-file --plan --raw --renew --reverse --tls --to --user --values --wait-timeout' ;;
    'txn') words='--at --cacert --cert --db --endpoint --help --key --locking --password --password-file --readonly --snapshot --tls --user' ;;
    'changes') words='--cacert --cert --endpoint --format --from --help --initial --key --keyed --lease --password --password-file --tls --until-now --user --wait-timeout' ;;
    'import') words='--all-endpoints --cacert --cert --db --endpoint --etcd-max-request-bytes --finish --follow --help --key --key-by-key --keyspace --no-users --one-node --password --password-file --replace --skip-hash-check --skip-member-ttls --skip-module-values --source-cacert --source-cert --source-key --spool --tls --user --users' ;;
    'export') words='--cacert --cert --db --endpoint --force --format --help --key --lease --parallel --password --password-file --target --tls --user --wait-timeout' ;;
    'keyspace') words='--help alter create drop list replace show top' ;;
    'keyspace list') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls --user' ;;
    'keyspace top') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls --user' ;;
    'keyspace create') words='--alone-after --api --cacert --cert --changes --commit-wait --compact-after --conflict --db --endpoint --engine --help --history --json --key --lease-reads --log-replicas --max-bandwidth --max-connections --max-ops --max-size --maxmemory --maxmemory-policy --member-order --mode --name --partition --password --password-file --pipeline-order --prefer-leader --priority --read --read-policy --read-quorum --read-replicas --reads --replicas --replication --shards --site --site-rank --site-retention --sites --skip-standby --split-at --split-bytes --split-ops --split-tags --spread --storage --store --sync --sync-backups --sync-timeout --tls --topology --user --write --write-quorum --zone-replicas' ;;
    'keyspace drop') words='--cacert --cert --endpoint --help --json --key --name --password --password-file --tls --user --yes' ;;
    'keyspace show') words='--cacert --cert --endpoint --help --json --key --name --password --password-file --tls --user' ;;
    'keyspace alter') words='--alone-after --as --cacert --cancel --cert --changes --commit-wait --compact-after --conflict --copy-rate --db --dry-run --endpoint --engine --help --history --json --key --lease-reads --log-replicas --max-bandwidth --max-connections --max-ops --max-size --maxmemory --maxmemory-policy --member-order --mode --name --no-wait --partition --password --password-file --pipeline-order --prefer-leader --priority --read --read-policy --read-quorum --read-replicas --reads --replicas --replication --shards --site --site-rank --site-retention --sites --split-at --split-bytes --split-ops --split-tags --spread --storage --store --sync --sync-backups --sync-timeout --tls --topology --user --write --write-quorum --yes --zone-replicas' ;;
    'keyspace replace') words='--cacert --cert --dry-run --endpoint --help --json --key --name --password --password-file --tls --user --with --yes' ;;
    'shard') words='--help list merge move recover split transfer unpin verify' ;;
    'shard list') words='--cacert --cert --endpoint --help --json --key --keyspace --node --password --password-file --tls --user' ;;
    'shard split') words='--at --cacert --cert --endpoint --help --json --key --password --password-file --shard --tls --user' ;;
    'shard merge') words='--cacert --cert --endpoint --help --json --key --password --password-file --shard --tls --user' ;;
    'shard move') words='--cacert --cert --endpoint --force --from --help --json --key --no-wait --password --password-file --pin --shard --tls --to --user' ;;
    'shard transfer') words='--cacert --cert --endpoint --help --json --key --password --password-file --pin --shard --tls --to --user' ;;
    'shard unpin') words='--cacert --cert --endpoint --help --json --key --password --password-file --shard --tls --user' ;;
    'shard recover') words='--cacert --cert --dry-run --endpoint --force --from-store --help --json --key --password --password-file --shard --skip-unreadable --tls --user --yes' ;;
    'shard verify') words='--cacert --cert --endpoint --help --json --key --keyspace --password --password-file --shard --tls --user' ;;
    'node') words='--help add drain label list promote remove undrain' ;;
    'node list') words='--cacert --cert --endpoint --help --json --key --load --password --password-file --tls --user' ;;
    'node add') words='--cacert --cert --endpoint --help --json --key --name --password --password-file --peer --tls --user' ;;
    'node promote') words='--cacert --cert --endpoint --help --json --key --name --password --password-file --tls --user' ;;
    'node drain') words='--cacert --cert --endpoint --help --json --key --name --no-wait --password --password-file --tls --user' ;;
    'node undrain') words='--cacert --cert --endpoint --help --json --key --name --password --password-file --tls --user' ;;
    'node remove') words='--cacert --cert --endpoint --force --help --json --key --name --password --password-file --tls --user' ;;
    'node label') words='--cacert --cert --endpoint --help --json --key --name --password --password-file --tls --user' ;;
    'leader') words='--help transfer' ;;
    'leader transfer') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls --to --user' ;;
    'cluster') words='--help set show' ;;
    'cluster show') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls --user' ;;
    'cluster set') words='--cacert --cert --election-timeout --endpoint --help --json --key --lease --lease-reads --password --password-file --prefer-leader --round-trip --tls --user' ;;
    'store') words='--help add alter attach check list remove' ;;
    'store add') words='--allow-plaintext --cacert --cert --endpoint --help --json --keep-unused --key --password --password-file --tls --user' ;;
    'store alter') words='--allow-plaintext --cacert --cert --endpoint --force --help --json --keep-unused --key --password --password-file --take-over --tls --url --user' ;;
    'store list') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls --user' ;;
    'store remove') words='--cacert --cert --endpoint --force --help --json --key --password --password-file --tls --user' ;;
    'store attach') words='--allow-plaintext --cacert --cert --dry-run --endpoint --folder --help --json --key --name --password --password-file --read-only --skip-keyspace --tls --user --yes' ;;
    'store check') words='--help --objects' ;;
    'site') words='--help add remove status' ;;
    'site add') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls --user' ;;
    'site remove') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls --user' ;;
    'site status') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls --user' ;;
    'backup') words='--help abandon create list prune restore verify' ;;
    'backup create') words='--allow-clock-skew --any-clocks --cacert --cert --changes-memory-mb --compare --continuous --encryption-key-file --endpoint --file-mb --full --full-every --help --keep --keep-last --key --keyspace --lease --password --password-file --patience --rate-mb --resume-window --retry-timeout --scheduled --skip-absent --skip-unreadable --tls --user' ;;
    'backup list') words='--encryption-key-file --help --json' ;;
    'backup verify') words='--encryption-key-file --help --point' ;;
    'backup restore') words='--all-endpoints --as --at --cacert --cert --db --encryption-key-file --endpoint --etcd-min-revision --etcd-short-revisions --help --http --http-password --http-password-file --key --keyspace --no-users --password --password-file --point --skip-unreadable --spool --tls --user --users' ;;
    'backup prune') words='--dry-run --encryption-key-file --help --keep --keep-last' ;;
    'backup abandon') words='--cacert --cert --endpoint --help --keep-keys --key --password --password-file --tls --user' ;;
    'standby') words='--help detach exclude follow include mode promote status switchover' ;;
    'standby follow') words='--advertise --cacert --cert --discard --endpoint --help --json --key --no-wait --of --password --password-file --retention --skip-unsupported --tls --user' ;;
    'standby status') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls --user' ;;
    'standby switchover') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls --user' ;;
    'standby promote') words='--cacert --cert --endpoint --force --help --json --key --password --password-file --tls --user --yes' ;;
    'standby detach') words='--cacert --cert --endpoint --force --help --json --key --password --password-file --tls --user' ;;
    'standby mode') words='--cacert --cert --endpoint --force --help --json --key --lock --lock-ttl --password --password-file --tls --user' ;;
    'standby exclude') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls --user' ;;
    'standby include') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls --user' ;;
    'recover') words='--contribute --data-dir --encryption-key-file --engine --help --store-key-file --yes' ;;
    'fork') words='--cluster-name --data-dir --encryption-key-file --help' ;;
    'user') words='--help delete export import list set' ;;
    'user list') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls --user' ;;
    'user set') words='--cacert --cert --endpoint --help --json --key --new-password-file --password --password-file --tls --user' ;;
    'user delete') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls --user' ;;
    'user export') words='--cacert --cert --endpoint --help --json --key --output --password --password-file --tls --user' ;;
    'user import') words='--allow-nopass --cacert --cert --endpoint --help --json --key --password --password-file --tls --user' ;;
    'cert') words='--help ca client node' ;;
    'cert ca') words='--days --dir --help' ;;
    'cert node') words='--days --dir --help --host' ;;
    'cert client') words='--days --dir --help' ;;
    'revocation') words='--help delete list' ;;
    'revocation list') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls --user' ;;
    'revocation delete') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls --user' ;;
    'key') words='--help decrypt generate init retire rewrap rotate status' ;;
    'key generate') words='--encryption-key-file --help' ;;
    'key init') words='--encryption-key-file --help' ;;
    'key rotate') words='--encryption-key-file --help' ;;
    'key rewrap') words='--encryption-key-file --help' ;;
    'key status') words='--encryption-key-file --help' ;;
    'key retire') words='--encryption-key-file --help --yes' ;;
    'key decrypt') words='--encryption-key-file --help' ;;
    'version') words='--help' ;;
    'manual') words='--all --help --table' ;;
    'completion') words='--help' ;;
    'debug') words='--help bundle' ;;
    'debug bundle') words='--cacert --cert --endpoint --help --json --key --output --password --password-file --tls --user' ;;
    'bench') words='--age --backlog --balance --cacert --cert --check-writes --clients --cluster --command --compare --consistency --db --distribution --duration --etcd --help --json --key --keys --load --password --password-file --pipeline --random-values --rate --read-ratio --redis --seed --staleness --tls --user --value-size --wait-aof --warmup --watch-prefix --watchers --weights --ycsb --zookeeper' ;;
    'lab') words='--help export list run serve show' ;;
    'lab list') words='--help' ;;
    'lab show') words='--help' ;;
    'lab run') words='--animated --do --help --out --scenario --seed --set' ;;
    'lab serve') words='--help --http' ;;
    'lab export') words='--help --site' ;;
    'sim') words='--add --engine --from --help --jobs --json --list --lose --mutant --mutants --nodes --placement --plant --plant-each --reactors --replicas --runs --scenario --seconds --seed --shards --to --trace --zipf --zones' ;;
    'check') words='--help --json --level --max-staleness-ms --model' ;;
    'member') words='--help add list promote remove' ;;
    'member list') words='--cacert --cert --endpoint --help --json --key --password --password-file --tls --user' ;;
    'member add') words='--address --cacert --cert --endpoint --help --json --key --name --password --password-file --peer --tls --user' ;;
    'member promote') words='--cacert --cert --endpoint --help --json --key --name --password --password-file --tls --user' ;;
    'member remove') words='--cacert --cert --endpoint --force --help --json --key --name --password --password-file --tls --user' ;;
  esac
  COMPREPLY=($(compgen -W "$words" -- "$current"))
}
complete -F _ostraka ostraka
