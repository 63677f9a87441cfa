#include "codec/etcd/internal_messages.h"

#include "codec/etcd/schema.h"

namespace ostraka::etcd {

constinit const Schema RangeStepRequest::kSchema = {{
    field<&RangeStepRequest::range>(1, "range"),
    field<&RangeStepRequest::resume_key>(2, "resume_key"),
    field<&RangeStepRequest::stop_at_limit>(3, "stop_at_limit"),
}};

constinit const Schema RangeStepResponse::kSchema = {{
    field<&RangeStepResponse::header>(1, "header"),
    field<&RangeStepResponse::revision>(2, "revision"),
    field<&RangeStepResponse::kvs>(3, "kvs"),
    field<&RangeStepResponse::count>(4, "count"),
    field<&RangeStepResponse::more>(5, "more"),
    field<&RangeStepResponse::next_key>(6, "next_key"),
}};

constinit const Schema ChangesRequest::kSchema = {{
    field<&ChangesRequest::key>(1, "key"),
    field<&ChangesRequest::range_end>(2, "range_end"),
    field<&ChangesRequest::revision>(3, "revision"),
    field<&ChangesRequest::sequence>(4, "sequence"),
    field<&ChangesRequest::prev_kv>(5, "prev_kv"),
    field<&ChangesRequest::last_revision>(6, "last_revision"),
    field<&ChangesRequest::max_bytes>(7, "max_bytes"),
}};

constinit const Schema ChangesResponse::kSchema = {{
    field<&ChangesResponse::header>(1, "header"),
    field<&ChangesResponse::events>(2, "events"),
    field<&ChangesResponse::next_revision>(3, "next_revision"),
    field<&ChangesResponse::next_sequence>(4, "next_sequence"),
    field<&ChangesResponse::compact_revision>(5, "compact_revision"),
    field<&ChangesResponse::is_compacted>(6, "is_compacted"),
    field<&ChangesResponse::auth_revision>(7, "auth_revision"),
}};

constinit const Schema LeaseRecord::kSchema = {{
    field<&LeaseRecord::id>(1, "id"),
    field<&LeaseRecord::granted_ttl>(2, "granted_ttl"),
    field<&LeaseRecord::remaining_ms>(3, "remaining_ms"),
}};

constinit const Schema LeaseStepRequest::kSchema = {{
    field<&LeaseStepRequest::first_id>(1, "first_id"),
}};

constinit const Schema LeaseStepResponse::kSchema = {{
    field<&LeaseStepResponse::header>(1, "header"),
    field<&LeaseStepResponse::leases>(2, "leases"),
    field<&LeaseStepResponse::next_id>(3, "next_id"),
}};

constinit const Schema StoreSettings::kSchema = {{
    field<&StoreSettings::compact_after_ms>(1, "compact_after_ms"),
}};

constinit const Schema StoreStatus::kSchema = {{
    field<&StoreStatus::header>(1, "header"),
    field<&StoreStatus::compact_revision>(2, "compact_revision"),
    field<&StoreStatus::key_count>(3, "key_count"),
    field<&StoreStatus::lease_count>(4, "lease_count"),
    field<&StoreStatus::live_bytes>(5, "live_bytes"),
    field<&StoreStatus::history_bytes>(6, "history_bytes"),
    field<&StoreStatus::settings>(7, "settings"),
    field<&StoreStatus::is_loading>(8, "is_loading"),
    field<&StoreStatus::load_id>(9, "load_id"),
    field<&StoreStatus::accepts_updates>(10, "accepts_updates"),
}};

constinit const Schema AuthRow::kSchema = {{
    field<&AuthRow::key>(1, "key"),
    field<&AuthRow::value>(2, "value"),
}};

constinit const Schema LoadRequest::kSchema = {{
    field<&LoadRequest::discard>(1, "discard"),
    field<&LoadRequest::leases>(2, "leases"),
    field<&LoadRequest::kvs>(3, "kvs"),
    field<&LoadRequest::auth_rows>(4, "auth_rows"),
    field<&LoadRequest::revision>(5, "revision"),
    field<&LoadRequest::generation>(6, "generation"),
    field<&LoadRequest::finish>(7, "finish"),
    field<&LoadRequest::skip_revisions>(8, "skip_revisions"),
    field<&LoadRequest::load_id>(9, "load_id"),
    field<&LoadRequest::begin>(10, "begin"),
    field<&LoadRequest::has_auth>(11, "has_auth"),
    field<&LoadRequest::is_update>(12, "is_update"),
    field<&LoadRequest::deleted_keys>(13, "deleted_keys"),
}};

}  // namespace ostraka::etcd
