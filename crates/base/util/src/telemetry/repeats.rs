//! Lines that are repeated while nothing changes.

use std::{
    collections::HashMap,
    fmt::{self, Write as _},
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use tracing::{
    Event, Level, Subscriber,
    field::{Field, Visit},
};
use tracing_subscriber::{Layer, layer::Context};

/// Time after which the same line is shown again.
const SILENCE: Duration = Duration::from_secs(600);
/// Lines that are remembered; others are shown always.
const MAX_LINES: usize = 1_024;

/// Shows each warning and error of some targets once in ten minutes.
#[derive(Debug)]
pub(crate) struct Repeats {
    targets: &'static [&'static str],
    shown: Mutex<HashMap<u64, Instant>>,
}

impl Repeats {
    /// Of all targets that begin with one of these.
    pub(crate) fn new(targets: &'static [&'static str]) -> Self {
        Self { targets, shown: Mutex::default() }
    }

    fn is_new(&self, line: u64, now: Instant) -> bool {
        let mut shown = self.shown.lock().unwrap_or_else(PoisonError::into_inner);
        if shown.get(&line).is_some_and(|at| now.duration_since(*at) < SILENCE) {
            return false;
        }
        if shown.len() >= MAX_LINES {
            shown.retain(|_, at| now.duration_since(*at) < SILENCE);
        }
        if shown.len() < MAX_LINES {
            shown.insert(line, now);
        }
        true
    }
}

impl<S: Subscriber> Layer<S> for Repeats {
    fn event_enabled(&self, event: &Event<'_>, _: Context<'_, S>) -> bool {
        let metadata = event.metadata();
        let is_watched = self.targets.iter().any(|target| metadata.target().starts_with(target));
        // Levels grow with their detail.
        if !is_watched || *metadata.level() > Level::WARN {
            return true;
        }
        let mut line = Line::default();
        event.record(&mut line);
        let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one(&line.0);
        self.is_new(hash, Instant::now())
    }
}

/// What an event says.
#[derive(Default)]
struct Line(String);

impl Visit for Line {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        // Writing into a string does not fail.
        let _ = write!(self.0, "{}={value:?} ", field.name());
    }
}

#[cfg(test)]
mod tests {
    use std::{
        io,
        sync::{Arc, MutexGuard},
    };

    use tracing_subscriber::{fmt::MakeWriter, layer::SubscriberExt as _};

    use super::*;

    #[derive(Clone, Default)]
    struct Log(Arc<Mutex<Vec<u8>>>);

    impl Log {
        fn bytes(&self) -> MutexGuard<'_, Vec<u8>> {
            self.0.lock().unwrap()
        }
    }

    impl io::Write for Log {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.bytes().write(bytes)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    impl MakeWriter<'_> for Log {
        type Writer = Self;

        fn make_writer(&self) -> Self {
            self.clone()
        }
    }

    #[test]
    fn a_line_of_a_watched_target_is_shown_once() {
        let log = Log::default();
        let subscriber = tracing_subscriber::registry()
            .with(Repeats::new(&["noisy"]))
            .with(tracing_subscriber::fmt::layer().with_writer(log.clone()));
        tracing::subscriber::with_default(subscriber, || {
            for _ in 0..3 {
                for peer in ["one", "two"] {
                    tracing::error!(target: "noisy_network", "cannot dial {peer}");
                    tracing::warn!(target: "noisy_network", peer, "gone");
                }
                tracing::info!(target: "noisy_network", "a step");
                tracing::error!(target: "ours", "it fails again");
            }
        });
        let text = String::from_utf8(log.bytes().clone()).unwrap();
        let count = |words: &str| text.matches(words).count();
        assert_eq!([count("dial one"), count("dial two"), count("gone")], [1, 1, 2], "{text}");
        assert_eq!([count("a step"), count("it fails again")], [3, 3], "{text}");
    }

    #[test]
    fn a_line_comes_back_and_what_is_not_remembered_is_shown() {
        let repeats = Repeats::new(&[]);
        let start = Instant::now();
        assert!(repeats.is_new(1, start));
        assert!(!repeats.is_new(1, start + SILENCE / 2));
        assert!(repeats.is_new(1, start + SILENCE));
        for line in 2..2 * MAX_LINES as u64 {
            assert!(repeats.is_new(line, start + SILENCE));
        }
        assert_eq!(repeats.shown.lock().unwrap().len(), MAX_LINES);
        assert!(repeats.is_new(0, start + SILENCE * 2));
        assert_eq!(repeats.shown.lock().unwrap().len(), 1);
    }
}
