//! Stand-ins for the types of other crates in derived JSON schemas, as in
//! `#[schemars(with = "schema::Hash")]`. Each refers to the OpenRPC component of the same name.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

macro_rules! components {
    ($($name:ident),*) => {$(
        pub(crate) enum $name {}

        impl JsonSchema for $name {
            fn schema_name() -> Cow<'static, str> {
                stringify!($name).into()
            }

            fn inline_schema() -> bool {
                true
            }

            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                json_schema!({ "$ref": concat!("#/components/schemas/", stringify!($name)) })
            }
        }
    )*};
}

components!(
    Address,
    BatchHeader,
    Bytes,
    Hash,
    Header,
    Member,
    Object,
    Quantity,
    SignedDecimal,
    Wei
);
