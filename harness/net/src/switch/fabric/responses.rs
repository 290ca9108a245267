//! Shows segments to the faults of responses, and sends what they forge.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::{Fabric, NO_PANIC};
use crate::LinkName;
use crate::switch::cabling::link_layer_address;
use crate::switch::frame::Packets;
use crate::switch::responses::{Forged, Interceptor, Link, Route, Selector};

impl Fabric {
    pub(in crate::switch) fn intercept(
        &self,
        selector: Arc<dyn Selector>,
        names: BTreeMap<Link, LinkName>,
        servers: BTreeSet<(usize, u16)>,
    ) {
        self.with_interceptor(|interceptor, _| interceptor.begin(selector, names, servers));
        self.intercepts.store(true, Ordering::Relaxed);
    }

    fn is_intercepting(&self) -> bool {
        self.intercepts.load(Ordering::Relaxed)
    }

    /// Whether a fault of responses takes these packets off their link.
    pub(super) fn is_intercepted(&self, link: Link, packets: &Packets<'_>) -> bool {
        if !self.is_intercepting() || self.ignores_faults.load(Ordering::Relaxed) {
            return false;
        }
        let Some((logical, tcp)) = self.logical_link(link, packets).zip(packets.tcp()) else {
            return false;
        };
        let route = Route { physical: link, logical };
        !self.with_interceptor(|interceptor, out| interceptor.read(route, &tcp, self.now(), out))
    }

    /// Sends the replacements that are due. Returns when the next ones are.
    pub(super) fn release_replacements(&self) -> Option<Duration> {
        if !self.is_intercepting() {
            return None;
        }
        self.with_interceptor(|interceptor, out| interceptor.tick(self.now(), out))
    }

    /// Forged segments travel the links like real ones, so that other faults affect them.
    fn with_interceptor<T>(&self, call: impl FnOnce(&mut Interceptor, &mut Forged) -> T) -> T {
        let mut interceptor = self.interceptor.lock().expect(NO_PANIC);
        let mut forged = Vec::new();
        let result = call(&mut interceptor, &mut forged);
        for (link, tcp) in forged {
            let frame = tcp
                .frame([link.0, link.1].map(|end| link_layer_address(self.ports[end].address())));
            let Some(packets) = Packets::read(&frame) else { continue };
            self.decide(link, &packets, &mut Vec::new(), &mut Vec::new());
            // Its thread sends what the link delays.
            self.ports[link.0].wake();
        }
        result
    }
}
