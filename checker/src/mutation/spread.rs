//! Chooses the places of mutants.

/// Chooses at most so many elements: one at a random place of each of as many equal parts. The
/// places are always the same. Equal distances could meet a pattern of the clients.
///
/// One of ten comes first, so that the first ones are spread as well.
pub(super) fn spread<T: Copy>(all: &[T], most: usize) -> Vec<T> {
    let parts = all.len().min(most);
    let mut random = 1_u64;
    let choose = |part: usize| {
        let begin = part * all.len() / parts;
        let end = (part + 1) * all.len() / parts;
        // Knuth's linear congruential generator.
        random =
            random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        all[begin + (random >> 33) as usize % (end - begin)]
    };
    let chosen: Vec<_> = (0..parts).map(choose).collect();
    (0..10).flat_map(|first| (first..parts).step_by(10)).map(|part| chosen[part]).collect()
}
