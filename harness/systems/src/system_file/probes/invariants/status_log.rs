//! Writes what changes in the `status` of a node to `logs/status-NODE.log`.

use faultline_base::run_directory::logs::LogWriter;
use faultline_base::sanitize::secrets::without_literals;
use faultline_base::sanitize::shortened;
use faultline_spec::template::Scope;
use faultline_spec::template::changes::Changes;

use crate::system_file::clients::ClientContext;

const LOG_BYTES_MAX: u64 = 8 * 1024 * 1024;
const LINE_CHARS_MAX: usize = 400;

pub(super) struct StatusLog {
    file: Option<LogWriter>,
    changes: Changes,
    is_silent: bool,
}

impl StatusLog {
    pub(super) fn create(context: &ClientContext, node: &str) -> Self {
        let path = context.logs.join(format!("status-{node}.log"));
        let file = LogWriter::create(&path, context.epoch, LOG_BYTES_MAX).ok();
        Self { file, changes: Changes::default(), is_silent: false }
    }

    pub(super) fn responded(&mut self, response: &Scope) {
        let changes = self.changes.to(response);
        let was_silent = std::mem::take(&mut self.is_silent);
        let notice = was_silent.then(|| "responds again".into());
        self.write(notice.into_iter().chain(changes));
    }

    pub(super) fn failed(&mut self, error: &str) {
        if !std::mem::replace(&mut self.is_silent, true) {
            self.write([format!("no response: {error}")]);
        }
    }

    fn write(&mut self, lines: impl IntoIterator<Item = String>) {
        let text = String::from_iter(
            lines.into_iter().map(|it| shortened(&without_literals(&it), LINE_CHARS_MAX) + "\n"),
        );
        if !text.is_empty()
            && let Some(file) = &mut self.file
        {
            file.write(text.as_bytes());
        }
    }
}
