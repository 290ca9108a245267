//! Stop signals, as images, Compose files and system files write them.

use rustix::process::Signal;

/// The signals that can ask a node to stop. Those of crashes would be reported as crashes.
pub const STOP_SIGNALS: [(&str, Signal); 11] = [
    ("TERM", Signal::TERM),
    ("INT", Signal::INT),
    ("QUIT", Signal::QUIT),
    ("HUP", Signal::HUP),
    ("USR1", Signal::USR1),
    ("USR2", Signal::USR2),
    ("WINCH", Signal::WINCH),
    ("KILL", Signal::KILL),
    ("PWR", Signal::POWER),
    ("ALRM", Signal::ALARM),
    ("CONT", Signal::CONT),
];

/// Finds a signal by its number, or its name in any case and with or without `SIG`.
pub fn stop_signal(text: &str) -> Option<(&'static str, Signal)> {
    let upper = text.to_uppercase();
    STOP_SIGNALS.into_iter().find(|(name, signal)| {
        *name == upper.trim_start_matches("SIG") || text.parse() == Ok(signal.as_raw())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signal_is_a_number_or_a_name_in_any_case() {
        let found = ["sigterm", "SIGPWR", "2", "37"].map(|text| Some(stop_signal(text)?.0));
        assert_eq!(found, [Some("TERM"), Some("PWR"), Some("INT"), None]);
    }
}
