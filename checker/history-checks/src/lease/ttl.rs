//! The time to live that a history gives to single requests, and its unit.

use checker_base::history::{Shape, ValueId, Values};
use checker_base::options::Options;
use checker_base::quantiles::duration;
use checker_base::text::describe_value;

/// A unit of time, with its nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unit {
    Nanoseconds = 1,
    Microseconds = 1_000,
    Milliseconds = 1_000_000,
    Seconds = 1_000_000_000,
}

const UNITS: [(&str, Unit); 4] = [
    ("ns", Unit::Nanoseconds),
    ("us", Unit::Microseconds),
    ("ms", Unit::Milliseconds),
    ("s", Unit::Seconds),
];

/// A time to live as it was recorded.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ttl {
    amount: f64,
    unit: Option<Unit>,
}

impl Ttl {
    /// Reads a number, or a string such as `2s`. `unit` is that of the name of its field.
    pub(super) fn read(values: &Values, id: ValueId, unit: Option<Unit>) -> Result<Self, String> {
        let of_number = |amount| Self { amount, unit };
        let ttl = match values.shape(id) {
            Shape::Integer(amount) => Some(of_number(amount as f64)),
            Shape::Number(amount) => amount.as_f64().map(of_number),
            Shape::Text(text) => text.parse().ok().map(of_number).or_else(|| Self::parse(text)),
            _ => None,
        };
        ttl.filter(|ttl| ttl.amount.is_finite()).ok_or_else(|| {
            let value = describe_value(&values.json(id));
            format!("its time to live is {value}: write a number, or a string such as \"2s\"")
        })
    }

    /// Whether no time is left. etcd responds so to the renewal of a lease that has expired.
    pub(super) fn is_over(self) -> bool {
        self.amount <= 0.0
    }

    fn parse(text: &str) -> Option<Self> {
        UNITS.iter().find_map(|(name, unit)| {
            let amount = text.strip_suffix(name)?.trim().parse().ok()?;
            Some(Self { amount, unit: Some(*unit) })
        })
    }

    fn nanoseconds(self, unit: Unit) -> u64 {
        (self.amount * f64::from(unit as u32)).round() as u64
    }
}

/// Converts a time to live to the time for which a client may rely on its lease.
#[derive(Clone, Copy, Debug)]
pub(super) struct Lengths {
    /// The time to live of a request that records none, in nanoseconds.
    default: Option<u64>,
    /// How much sooner a lease may expire, in nanoseconds. By default 1 % of its time to live.
    drift: Option<u64>,
    /// The unit of numbers without one.
    unit: Option<Unit>,
}

impl Lengths {
    /// Finds the only unit in which a number of the history equals the option. Fails with the index
    /// of an operation if there is none.
    pub(super) fn new(
        options: &Options,
        recorded: impl Iterator<Item = (u32, Ttl)> + Clone,
    ) -> Result<Self, (u32, String)> {
        let lengths = Self { default: options.ttl, drift: options.drift, unit: None };
        let bare = recorded.filter(|(_, ttl)| ttl.unit.is_none());
        let (Some(option), Some((place, first))) = (options.ttl, bare.clone().next()) else {
            return Ok(lengths);
        };
        let agrees = |unit: &Unit| bare.clone().any(|(_, ttl)| ttl.nanoseconds(*unit) == option);
        let fitting: Vec<_> = UNITS.into_iter().map(|(_, unit)| unit).filter(agrees).collect();
        match fitting[..] {
            [unit] => Ok(Self { unit: Some(unit), ..lengths }),
            _ => Err((place, unknown_unit(first, option))),
        }
    }

    /// Returns the time to live less the drift, if it is known.
    pub(super) fn of(&self, recorded: Option<Ttl>) -> Option<u64> {
        let ttl = match recorded {
            Some(ttl) => ttl.nanoseconds(ttl.unit.or(self.unit)?),
            None => self.default?,
        };
        Some(ttl.saturating_sub(self.drift.unwrap_or(ttl / 100)))
    }
}

fn unknown_unit(ttl: Ttl, option: u64) -> String {
    format!(
        "`ttl` is {} without a unit, and the option `ttl` ({}) does not show which one is meant: \
         give the same time as the option, in nanoseconds, or call the field `ttl_ms` or `ttl_s`",
        ttl.amount,
        duration(option)
    )
}
