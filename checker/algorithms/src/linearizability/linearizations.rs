//! Remembers the linearization that leads to each configuration, as a tree of operations. Kept only
//! where a linearization is asked for.

/// The number of a linearization, which is that of its last operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LinearizationId(u32);

impl LinearizationId {
    /// The empty linearization.
    pub(super) const START: Self = Self(0);
}

/// A linearization, as its last operation (`call`) and the linearization `before` that.
#[derive(Clone, Copy, Debug)]
struct Node {
    before: LinearizationId,
    call: u32,
    /// Whether the operation took effect just before the last one that overwrites it.
    is_hidden: bool,
}

/// The operations of all linearizations.
#[derive(Debug)]
pub(super) struct Linearizations {
    nodes: Vec<Node>,
    /// Whether anything is recorded. If not, every linearization is [`LinearizationId::START`].
    is_kept: bool,
}

impl Linearizations {
    pub(super) fn new(is_kept: bool) -> Self {
        let start = Node { before: LinearizationId::START, call: 0, is_hidden: false };
        Self { nodes: vec![start], is_kept }
    }

    #[inline]
    pub(super) fn is_kept(&self) -> bool {
        self.is_kept
    }

    /// Appends an operation that takes effect now.
    #[inline]
    pub(super) fn push(&mut self, before: LinearizationId, call: u32) -> LinearizationId {
        self.add(before, call, false)
    }

    /// Appends an operation that took effect before the last visible one that overwrites it.
    #[inline]
    pub(super) fn push_hidden(&mut self, before: LinearizationId, call: u32) -> LinearizationId {
        self.add(before, call, true)
    }

    fn add(&mut self, before: LinearizationId, call: u32, is_hidden: bool) -> LinearizationId {
        if !self.is_kept {
            return LinearizationId::START;
        }
        let id = LinearizationId(self.nodes.len() as u32);
        self.nodes.push(Node { before, call, is_hidden });
        id
    }

    /// Returns how many operations there are.
    pub(super) fn len(&self) -> usize {
        self.nodes.len()
    }

    /// Removes all operations but the first `len`.
    pub(super) fn truncate(&mut self, len: usize) {
        self.nodes.truncate(len);
    }

    /// Returns the memory in bytes.
    pub(super) fn bytes(&self) -> u64 {
        (self.nodes.len() * size_of::<Node>()) as u64
    }

    /// Returns the operations of a linearization in order. `hides` returns whether the first of two
    /// operations overwrites the second if it follows directly.
    pub(super) fn order(
        &self,
        mut last: LinearizationId,
        hides: impl Fn(u32, u32) -> bool,
    ) -> Vec<u32> {
        let mut steps = Vec::new();
        while last != LinearizationId::START {
            let node = self.nodes[last.0 as usize];
            steps.push(node);
            last = node.before;
        }

        // From the end, a hidden operation waits for the next visible one that overwrites it.
        let mut order = Vec::with_capacity(steps.len());
        let mut waiting = Vec::new();
        for node in steps {
            if node.is_hidden {
                waiting.push(node.call);
                continue;
            }
            order.push(node.call);
            let hidden = waiting.extract_if(.., |call| hides(node.call, *call));
            order.extend(hidden);
        }
        order.append(&mut waiting);
        order.reverse();
        order
    }
}
