//! The message relay terminates QUIC between two nodes on both sides, and so sees individual Raft
//! messages.
//!
//! QUIC hides packet faults from Raft: it corrects duplicated and late packets below the message
//! layer. Faults of *messages* therefore need a relay on every directed link. The relay holds
//! certificates for both ends, issued by the run's own certificate authority. Node i dials the
//! relay as if it were j, and the relay dials j as if it were i.
//!
//! A message travels only on the connection that its sender opened, in a stream of its own. So the
//! relay of i→j works in one direction. It opens a connection to j as i, accepts those of i as j,
//! and forwards frames in the order in which they are complete.
//!
//! The relay does not hide the state of its ends. It accepts connections only if j accepts the
//! relay's, and it closes them together. Frames that it cannot decode pass unchanged. Messages that
//! no fault applies to pass at once.
//!
//! The relay's observations are evidence that does not depend on the nodes' own reports. The
//! history records which node sent messages as leader of which term, and `messages.jsonl` records
//! all messages (`faultline_net`).

mod message;
mod pump;
mod relay;

pub use message::described;
pub use relay::MessageRelay;
