//! Changes the clocks that processes see.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use schemars::{JsonSchema, json_schema};
use serde::{Deserialize, Deserializer, Serialize};

use super::{Errors, FaultSpec, Harm};
use crate::capability::Capability;
use crate::workload::{Target, units};
use crate::yaml::schema;

/// Injects clock skew (jumps or drift) into processes. The host's clocks are not affected.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ClockChange {
    /// The nodes whose clocks change.
    pub node: Target,
    /// Which clocks change: `wall` (default), `monotonic` or `both`.
    #[serde(default, skip_serializing_if = "WhichClocks::is_wall")]
    pub which: WhichClocks,
    /// How far the clocks are set forward, or back if it is negative: `+1d`, `-300s`. Each node
    /// gets its own random offset from a range such as `-5m..5m`. The units are `ms`, `s`, `m`, `h`
    /// and `d`, and ranges are log-uniform. It can be combined with `rate` and `strobe`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub jump: Option<Amount>,
    /// Clock drift, as a multiple of real time: 1.05 is 5% too fast. It can be from 0.01 to 100.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<f64>,
    /// Makes the clocks jump forward and back repeatedly.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub strobe: Option<Strobe>,
    /// Removes the clock skew of another fault before that fault ends. It takes no other key but
    /// `node`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub reset: bool,
    /// Lets a monotonic clock run backwards, which no kernel does.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub backwards: bool,
}

/// The clocks that a fault changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum WhichClocks {
    /// The time of day (`CLOCK_REALTIME`).
    #[default]
    Wall,
    /// The clock that programs measure durations with (`CLOCK_MONOTONIC`).
    Monotonic,
    /// Both.
    Both,
}

impl WhichClocks {
    /// Names the clocks in a sentence.
    pub fn words(self) -> &'static str {
        match self {
            Self::Wall => "the wall clock",
            Self::Monotonic => "the monotonic clock",
            Self::Both => "both clocks",
        }
    }

    fn is_wall(&self) -> bool {
        *self == Self::Wall
    }
}

/// A clock that alternates between skewed and correct.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Strobe {
    /// How far the clocks are set forward, or back if it is negative. Each node gets its own random
    /// offset from a range such as `4ms..262s`.
    pub by: Amount,
    /// The time between two changes, at least 1ms.
    #[serde(with = "units::DurationText")]
    pub every: Duration,
}

impl ClockChange {
    /// The speeds that a clock may run at.
    const RATE: std::ops::RangeInclusive<f64> = 0.01..=100.0;

    /// The shortest time between two changes by `strobe`, which timers can resolve.
    const STROBE_EVERY_MIN: Duration = Duration::from_millis(1);

    /// Returns the key of the part that would set a monotonic clock back.
    fn runs_backwards(&self) -> Option<&'static str> {
        match self {
            Self { which: WhichClocks::Wall, .. } | Self { backwards: true, .. } => None,
            Self { strobe: Some(_), .. } => Some("strobe"),
            Self { jump: Some(Amount { least, .. }), .. } if *least < 0 => Some("jump"),
            _ => None,
        }
    }
}

impl FaultSpec for ClockChange {
    const NEEDS: &'static [Capability] = &[Capability::Clocks];

    fn targets(&self) -> Vec<(&'static str, &Target)> {
        vec![("node", &self.node)]
    }

    /// A wrong time of day does not keep a node from responding. A clock that it measures its
    /// timeouts with may.
    fn harm(&self) -> Harm<'_> {
        if self.which == WhichClocks::Wall { Harm::Nothing } else { Harm::NodesDown }
    }

    fn validate(&self, errors: &mut Errors<'_>) {
        let Self { jump, rate, strobe, reset, .. } = self;
        let changes = jump.is_some() || rate.is_some() || strobe.is_some();
        let nothing = "the clock fault has no effect: set `jump`, `rate` or `strobe`";
        errors.require(changes || *reset, &[], nothing);
        let message = "`reset` removes clock skew and cannot be combined with other changes";
        errors.require(!(changes && *reset), &["reset"], message);

        let zero = Some(Amount { least: 0, most: 0 });
        errors.require(*jump != zero, &["jump"], "a jump of 0 does nothing");
        let is_rate_in_range = rate.is_none_or(|rate| Self::RATE.contains(&rate));
        errors.require(is_rate_in_range, &["rate"], "must be from 0.01 to 100 times real time");
        errors.require(*rate != Some(1.0), &["rate"], "a rate of 1 causes no clock drift");
        let is_strobe_slow_enough =
            strobe.is_none_or(|strobe| strobe.every >= Self::STROBE_EVERY_MIN);
        let message = "must be at least 1ms";
        errors.require(is_strobe_slow_enough, &["strobe", "every"], message);
        let moves = strobe.is_none_or(|strobe| Some(strobe.by) != zero);
        errors.require(moves, &["strobe", "by"], "a change of 0 has no effect");

        if let Some(key) = self.runs_backwards() {
            let message = "a monotonic clock never runs backwards on a real kernel: add \
                 `backwards: true` to force it";
            errors.require(false, &[key], message);
        }
        let needless = self.backwards && self.which == WhichClocks::Wall;
        errors.require(
            !needless,
            &["backwards"],
            "`backwards` is only for the monotonic clock: a wall clock can always jump back",
        );
    }
}

/// An amount of time, or a range from which it is chosen. In milliseconds, and negative for the
/// past.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(into = "String")]
pub struct Amount {
    pub least: i64,
    pub most: i64,
}

schema!(Amount, |_| {
    let offset = format!(r"\s*[+-]?({}|0\s*)", units::duration_pattern());
    let text = json_schema!({ "type": "string", "pattern": format!(r"^{offset}(\.\.{offset})?$") });
    json_schema!({ "title": "signed duration", "anyOf": [text, { "const": 0 }] })
});

/// The units of amounts in milliseconds, largest first.
const UNITS: [(&str, i64); 5] =
    [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000), ("ms", 1)];
/// Ten years. No clock then shows a time before 1970, or one that programs cannot represent.
const OFFSET_MS_MAX: i64 = 3_652 * 86_400_000;

impl<'de> Deserialize<'de> for Amount {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        units::text(deserializer, str::parse)
    }
}

impl FromStr for Amount {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (least, most) = text.split_once("..").unwrap_or((text, text));
        let wrong = || format!("`{text}` is not a clock offset; write +1d, -300s or 4ms..262s");
        let least = milliseconds(least);
        let most = milliseconds(most);
        let least = least.ok_or_else(wrong)?;
        let most = most.ok_or_else(wrong)?;
        if least.abs().max(most.abs()) > OFFSET_MS_MAX {
            return Err(format!("`{text}` is more than ten years"));
        }
        if least > most {
            return Err(format!("the range `{text}` starts after its end"));
        }
        Ok(Self { least, most })
    }
}

/// Parses a signed offset such as `-300s`. Rejects fractions of a millisecond.
fn milliseconds(text: &str) -> Option<i64> {
    let text = text.trim();
    let (sign, length) = match text.strip_prefix('-') {
        Some(length) => (-1, length),
        None => (1, text.strip_prefix('+').unwrap_or(text)),
    };
    let length = humantime::parse_duration(&length.to_lowercase()).ok()?;
    let is_whole = length.subsec_nanos().is_multiple_of(1_000_000);
    is_whole.then_some(sign * i64::try_from(length.as_millis()).ok()?)
}

impl From<Amount> for String {
    fn from(amount: Amount) -> Self {
        amount.to_string()
    }
}

impl fmt::Display for Amount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Use the largest unit that divides the amount. Zero is written as `+0s`.
        let in_words = |amount: i64| {
            let fits = |(_, unit): &&(&str, i64)| amount != 0 && amount % unit == 0;
            let (name, unit) = UNITS.iter().find(fits).copied().unwrap_or(("s", 1));
            format!("{:+}{name}", amount / unit)
        };
        f.write_str(&in_words(self.least))?;
        if self.most != self.least {
            write!(f, "..{}", in_words(self.most))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_parse_and_format_to_the_same_text() {
        for (text, least, most) in [
            ("+1d", 86_400_000, 86_400_000),
            ("-5m", -300_000, -300_000),
            ("+4ms..+262s", 4, 262_000),
            ("-90s..+2h", -90_000, 7_200_000),
        ] {
            let amount = text.parse::<Amount>().unwrap();
            assert_eq!((amount.least, amount.most), (least, most));
            assert_eq!(amount.to_string(), text);
        }
        for (text, same) in [("300s", "+5m"), ("- 1.5 h", "-90m"), ("1 day .. 2 days", "+1d..+2d")]
        {
            assert_eq!(text.parse::<Amount>().unwrap().to_string(), same);
        }
        for text in ["", "5", "-s", "--5s", "0.5ms", "5s..", "5s..4s", "4000d", "99999999999999d"] {
            assert!(text.parse::<Amount>().is_err(), "{text}");
        }
    }
}
