#include "codec/etcd/reply_head.h"

#include "codec/etcd/schema.h"

namespace ostraka::etcd {

constinit const Schema ReplyHead::kSchema = {{
    field<&ReplyHead::header>(1, "header"),
    field<&ReplyHead::is_standby>(1000, "is_standby"),
}};

}  // namespace ostraka::etcd
