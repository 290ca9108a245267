//! Descriptions of nodes whose field `address` follows the node.

use std::collections::BTreeMap;
use std::fmt::{Debug, Display};
use std::sync::Arc;

use minijinja::value::{Enumerator, Object, Serde, Value as Item};
use serde_json::{Map, Value};

const ADDRESS: &str = "address";

/// The address of a node, which shows its current value.
pub trait CurrentAddress: Clone + Debug + Display + Send + Sync + 'static {}

impl<A: Clone + Debug + Display + Send + Sync + 'static> CurrentAddress for A {}

#[derive(Debug)]
struct Node<A> {
    fields: BTreeMap<String, Item>,
    address: A,
}

/// Converts a node, or a list or a mapping of them. `addresses` has the address of each by name.
pub(super) fn following(value: &Value, addresses: &BTreeMap<String, impl CurrentAddress>) -> Item {
    match value {
        Value::Array(nodes) => nodes.iter().map(|node| following(node, addresses)).collect(),
        Value::Object(fields) => {
            let fields = fields_following(fields, addresses);
            match value["name"].as_str().and_then(|name| addresses.get(name)) {
                Some(address) => Item::from_object(Node { fields, address: address.clone() }),
                None => Item::from_object(fields),
            }
        }
        plain => Serde(plain).into(),
    }
}

fn fields_following(
    fields: &Map<String, Value>,
    addresses: &BTreeMap<String, impl CurrentAddress>,
) -> BTreeMap<String, Item> {
    fields.iter().map(|(name, value)| (name.clone(), following(value, addresses))).collect()
}

impl<A: CurrentAddress> Object for Node<A> {
    fn get_value(self: &Arc<Self>, name: &Item) -> Option<Item> {
        match name.as_str()? {
            ADDRESS => Some(self.address.to_string().into()),
            name => self.fields.get(name).cloned(),
        }
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Values(self.fields.keys().map(|name| name.as_str().into()).collect())
    }
}
