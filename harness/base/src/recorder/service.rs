//! Tells how nodes treat clients while the history is written.

use std::time::Duration;

use checker_timeline::service::{Leaders, Service, Shortfall};

use super::Recorder;

/// These ask a [`checker_timeline::service::Tracker`], which explains them, at the current time.
impl Recorder {
    pub fn first_fault(&self) -> Option<u64> {
        self.lock().service.first_fault()
    }

    pub fn last_fault(&self) -> Option<u64> {
        self.lock().service.last_fault()
    }

    pub fn has_active_fault(&self) -> bool {
        self.lock().service.has_active_fault()
    }

    pub fn begun_on(&self, nodes: &[String]) -> u64 {
        self.lock().service.begun_on(nodes)
    }

    pub fn service(&self, node: &str, since: Duration) -> Service {
        self.lock().service.service(node, since.as_nanos() as u64, self.now().as_nanos() as u64)
    }

    pub fn has_served_since_heal(&self, node: &str) -> bool {
        self.lock().service.has_served_since_heal(node)
    }

    pub fn owed_kinds(&self, node: &str, leaders: Leaders) -> Vec<String> {
        self.lock().service.owed_kinds(node, leaders)
    }

    pub fn shortfall(&self, node: &str, leaders: Leaders, recently: Duration) -> Option<Shortfall> {
        self.lock().service.shortfall(node, leaders, recently, self.now().as_nanos() as u64)
    }
}
