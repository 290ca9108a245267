//! Range reads of `kind: rw-register`.

use serde_json::{Value, json};

use super::Generator;

/// A read of the keys around one. The bounds differ from it only in the last digit, so the range
/// stays small and has keys that are yet to be inserted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scan {
    /// A key within the range.
    pub key: String,
    /// How many neighbours the range has on each side, at most.
    pub reach: u32,
    /// The most rows to return.
    pub limit: Option<u64>,
}

impl Scan {
    pub(super) fn around(key: String, generator: &mut Generator) -> Self {
        let reach = 1 + generator.random.below(9) as u32;
        let limit = Some(1 + generator.random.below(9)).filter(|limit| *limit <= 3);
        Self { key, reach, limit }
    }

    /// Returns the first key of the range, and the first behind it. After `9` comes `a`, on which
    /// collations agree.
    pub fn bounds(&self) -> [String; 2] {
        let mut prefix = self.key.clone();
        let digit = prefix.pop().and_then(|last| last.to_digit(10)).unwrap_or(0);
        let digits = [digit.saturating_sub(self.reach), (digit + self.reach + 1).min(10)];
        digits.map(|digit| format!("{prefix}{digit:x}"))
    }

    /// Returns the range and the limit as the history records them.
    pub(super) fn request(&self) -> Value {
        let [from, to] = self.bounds();
        self.limit.map_or_else(|| json!([from, to]), |limit| json!([from, to, limit]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::OperationStream;
    use crate::workload::examples::of_kind;

    #[test]
    fn range_surrounds_its_key() {
        let request = |key: &str, limit| Scan { key: key.into(), reach: 2, limit }.request();
        assert_eq!(request("k1", None), json!(["k0", "k4"]));
        assert_eq!(request("k128", Some(2)), json!(["k126", "k12a", 2]));
    }

    #[test]
    fn only_a_mix_that_names_scans_has_them() {
        for (keys, expected) in [("keys: 9", false), ("keys: 9, mix: { scan: 1, w: 1 }", true)] {
            let workload = of_kind("rw-register", keys);
            let mut generated = OperationStream::new(&workload, 7, 0).take(50);
            assert_eq!(generated.any(|operation| operation.value()[0][0] == "scan"), expected);
        }
    }
}
