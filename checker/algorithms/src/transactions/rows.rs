//! Lists of items for each row, in one array.

/// The items of every row.
#[derive(Clone, Debug)]
pub(super) struct Rows<T> {
    starts: Vec<u32>,
    items: Vec<T>,
}

impl<T> Default for Rows<T> {
    fn default() -> Self {
        Self { starts: vec![0], items: vec![] }
    }
}

impl<T: Copy> Rows<T> {
    /// Groups items by their rows and keeps their order.
    pub(super) fn of(count: usize, items: impl Iterator<Item = (u32, T)> + Clone) -> Self {
        let mut starts = vec![0_u32; count + 1];
        items.clone().for_each(|(row, _)| starts[row as usize + 1] += 1);
        (0..count).for_each(|row| starts[row + 1] += starts[row]);
        let Some((_, first)) = items.clone().next() else { return Self { starts, items: vec![] } };
        let mut next = starts.clone();
        let mut grouped = vec![first; starts[count] as usize];
        for (row, item) in items {
            let slot = &mut next[row as usize];
            grouped[*slot as usize] = item;
            *slot += 1;
        }
        Self { starts, items: grouped }
    }

    pub(super) fn range(&self, row: u32) -> std::ops::Range<usize> {
        self.starts[row as usize] as usize..self.starts[row as usize + 1] as usize
    }

    /// Returns the items of a row.
    pub(super) fn row(&self, row: u32) -> &[T] {
        &self.items[self.range(row)]
    }

    pub(super) fn row_mut(&mut self, row: u32) -> &mut [T] {
        let range = self.range(row);
        &mut self.items[range]
    }

    /// Returns the items of all rows.
    pub(super) fn all(&self) -> &[T] {
        &self.items
    }

    /// Returns the number of rows.
    pub(super) fn len(&self) -> usize {
        self.starts.len() - 1
    }
}
