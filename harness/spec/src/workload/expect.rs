//! The values of the `expect` section that need a parser of their own, such as `gap_max`.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use checker::report::WarningKind;
use checker::timeline::conditions::Premise;
use schemars::{JsonSchema, json_schema};
use serde::Deserialize;
use serde::de::value::{MapAccessDeserializer, StrDeserializer};
use serde::de::{Deserializer, Error, MapAccess, Unexpected, Visitor};
use serde_json::Value;

use super::units::{self, Time};
use crate::yaml::{schema, suggest};

/// The maximum time without a success while clients send operations: `2s`, or
/// `{ read: 2s, write: 5s }`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GapMax {
    /// The limit over all operations.
    pub all: Option<Duration>,
    /// The limits for single operations, by name.
    pub by_operation: BTreeMap<String, Duration>,
}

/// A warning that a workload names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WarningName(pub WarningKind);

schema!(WarningName, |_| json_schema!({ "enum": warning_names() }));

impl<'de> Deserialize<'de> for WarningName {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let name = String::deserialize(deserializer)?;
        let known = WarningKind::all().find(|kind| kind.name() == name);
        known.map(Self).ok_or_else(|| {
            let hint = suggest(&name, &warning_names());
            D::Error::custom(format!("unknown warning `{name}`{hint}"))
        })
    }
}

fn warning_names() -> Vec<&'static str> {
    WarningKind::all().map(WarningKind::name).collect()
}

/// Whether and how to check progress: `8s`, `off`, or `{ within: 8s, premise: one_voter }`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// Progress is not checked.
    Off,
    /// Progress is checked while the premise holds.
    On {
        /// The maximum time without a success. The default follows from the election timeout.
        within: Option<Duration>,
        /// What must be healthy for progress to be expected.
        premise: Premise,
        /// Whether only writes count.
        of_writes: bool,
    },
}

/// On how many disks a write must be durable when it is acknowledged: `2`, or `majority`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Copies {
    Number(u64),
    /// On more than half of the nodes.
    Majority,
}

impl Copies {
    /// Returns the number of disks.
    pub fn of(self, nodes: usize) -> u64 {
        match self {
            Self::Number(number) => number,
            Self::Majority => nodes as u64 / 2 + 1,
        }
    }
}

schema!(Copies, |_| {
    json_schema!({ "anyOf": [{ "type": "integer", "minimum": 0 }, { "const": "majority" }] })
});

impl<'de> Deserialize<'de> for Copies {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match Value::deserialize(deserializer)? {
            Value::String(name) if name == "majority" => Ok(Self::Majority),
            other => other
                .as_u64()
                .map(Self::Number)
                .ok_or_else(|| D::Error::custom("expected a number of disks, or `majority`")),
        }
    }
}

/// How stale the value of a read may be: `{ time: 2s, versions: 10 }`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Staleness {
    /// The maximum time since the value was replaced.
    #[serde(default, with = "units::SomeDurationText")]
    pub time: Option<Duration>,
    /// The maximum number of later writes.
    #[serde(default)]
    pub versions: Option<u64>,
}

/// Limits on the quantiles of a latency: `{ median: 400ms, max: 600ms }`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LatencyLimits {
    /// The limit for half of the samples.
    #[serde(default, with = "units::SomeDurationText")]
    median: Option<Duration>,
    /// The limit for 90 % of the samples.
    #[serde(default, with = "units::SomeDurationText")]
    p90: Option<Duration>,
    /// The limit for 95 % of the samples.
    #[serde(default, with = "units::SomeDurationText")]
    p95: Option<Duration>,
    /// The limit for 99 % of the samples.
    #[serde(default, with = "units::SomeDurationText")]
    p99: Option<Duration>,
    /// The limit for 99.9 % of the samples.
    #[serde(default, rename = "p99.9", with = "units::SomeDurationText")]
    p999: Option<Duration>,
    /// The limit for all samples.
    #[serde(default, with = "units::SomeDurationText")]
    max: Option<Duration>,
}

impl LatencyLimits {
    /// Returns the limits by the names that the checker has for quantiles.
    pub fn limits(&self) -> impl Iterator<Item = (&'static str, Duration)> + use<> {
        let Self { median, p90, p95, p99, p999, max } = *self;
        let limits = [
            ("p50", median),
            ("p90", p90),
            ("p95", p95),
            ("p99", p99),
            ("p99.9", p999),
            ("max", max),
        ];
        limits.into_iter().filter_map(|(name, limit)| Some((name, limit?)))
    }
}

impl Default for Progress {
    fn default() -> Self {
        Self::On { within: None, premise: Premise::default(), of_writes: false }
    }
}

schema!(GapMax, |generator| {
    let time = generator.subschema_for::<Time>();
    json_schema!({ "anyOf": [time, { "type": "object", "additionalProperties": time }] })
});

schema!(Progress, |generator| {
    let within = generator.subschema_for::<Time>();
    let premise = json_schema!({
        "enum": ["majority", "one_voter"],
        "description": "What must be healthy for progress to be expected. Default `majority`."
    });
    let of = json_schema!({
        "enum": ["operations", "writes"],
        "description": "Whose success counts as progress. In a mapping, the default is `operations`."
    });
    json_schema!({
        "anyOf": [
            within,
            { "const": "off" },
            {
                "type": "object",
                "properties": { "within": within, "of": of, "premise": premise },
                "additionalProperties": false
            }
        ]
    })
});

impl<'de> Deserialize<'de> for GapMax {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct GapMaxVisitor;
        impl<'de> Visitor<'de> for GapMaxVisitor {
            type Value = GapMax;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a duration such as 2s, or one for each operation: { read: 2s }")
            }

            fn visit_str<E: Error>(self, text: &str) -> Result<GapMax, E> {
                let Time(all) = Time::deserialize(StrDeserializer::new(text))?;
                Ok(GapMax { all: Some(all), ..GapMax::default() })
            }

            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<GapMax, A::Error> {
                let times = BTreeMap::<_, Time>::deserialize(MapAccessDeserializer::new(map))?;
                if times.is_empty() {
                    return Err(A::Error::custom("no limit is set: write `gap_max: 2s`"));
                }
                let by_operation = times.into_iter().map(|(name, time)| (name, time.0)).collect();
                Ok(GapMax { all: None, by_operation })
            }
        }
        deserializer.deserialize_any(GapMaxVisitor)
    }
}

impl<'de> Deserialize<'de> for Progress {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct RawProgress {
            within: Option<Time>,
            #[serde(default)]
            premise: Premise,
            of: Option<Of>,
        }
        #[derive(Deserialize, PartialEq)]
        #[serde(rename_all = "snake_case")]
        enum Of {
            Operations,
            Writes,
        }
        struct ProgressVisitor;
        impl<'de> Visitor<'de> for ProgressVisitor {
            type Value = Progress;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a duration such as 8s, `off`, or a mapping such as { within: 8s }")
            }

            fn visit_str<E: Error>(self, text: &str) -> Result<Progress, E> {
                if text == "off" {
                    return Ok(Progress::Off);
                }
                let time = Time::deserialize(StrDeserializer::<E>::new(text));
                let Time(within) =
                    time.map_err(|_| E::invalid_value(Unexpected::Str(text), &self))?;
                let premise = Premise::default();
                Ok(Progress::On { within: Some(within), premise, of_writes: true })
            }

            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Progress, A::Error> {
                let RawProgress { within, premise, of } =
                    RawProgress::deserialize(MapAccessDeserializer::new(map))?;
                let of_writes = of == Some(Of::Writes);
                Ok(Progress::On { within: within.map(|time| time.0), premise, of_writes })
            }
        }
        deserializer.deserialize_any(ProgressVisitor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn gap_max(text: &str) -> Result<GapMax, String> {
        serde_yaml::from_str(text).map_err(|error| error.to_string())
    }

    #[test]
    fn gap_max_is_one_limit_or_one_for_each_operation() {
        let two = Duration::from_secs(2);
        assert_eq!(gap_max("2s").unwrap().all, Some(two));
        let by_operation = gap_max("{ read: 2s, write: 5s }").unwrap();
        assert_eq!((by_operation.all, by_operation.by_operation["read"]), (None, two));
        assert!(gap_max("[2s]").is_err());
        assert!(gap_max("{ read: soon }").unwrap_err().contains("`soon` is not a duration"));
    }

    #[test]
    fn progress_is_checked_unless_it_is_off() {
        let progress = |text: &str| serde_yaml::from_str::<Progress>(text).ok();
        assert_eq!(progress("off"), Some(Progress::Off));
        assert_eq!(progress("8s"), progress("{ within: 8s, of: writes }"));
        assert_eq!(progress("{}"), Some(Progress::default()));
        let within = Some(Duration::from_secs(8));
        let premise = Premise::OneVoter;
        let written = "{ within: 8s, of: writes, premise: one_voter }";
        assert_eq!(progress(written), Some(Progress::On { within, premise, of_writes: true }));
        for wrong in ["on", "8", "{ witin: 8s }", "{ premise: all }"] {
            assert_eq!(progress(wrong), None, "{wrong}");
        }
    }
}
