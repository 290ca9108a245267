//! Suggestions for misspelt words.

/// A word is similar if so many edits give the other, or if it has this Jaro-Winkler similarity.
const EDITS_MAX: usize = 2;
const SIMILARITY_MIN: f64 = 0.85;

/// Returns the known word nearest to `word`, if it is similar enough to be the intended one.
pub fn nearest<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    known
        .into_iter()
        .map(|candidate| (strsim::damerau_levenshtein(word, candidate), candidate))
        .filter(|(distance, candidate)| {
            let is_few_edits_away = *distance <= EDITS_MAX && *distance < candidate.len();
            is_few_edits_away || strsim::jaro_winkler(word, candidate) >= SIMILARITY_MIN
        })
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, candidate)| candidate)
}

/// Suggests a known word in place of an unknown one. It also lists all known words, because the
/// nearest one may mean something else entirely: `mode` for `node`.
pub fn suggest(word: &str, known: &[&str]) -> String {
    let all = known.join(", ");
    match nearest(word, known.iter().copied()) {
        Some(near) if known.len() == 1 => format!("; did you mean `{near}`?"),
        Some(near) => format!("; did you mean `{near}`? Expected one of {all}"),
        None if known.is_empty() => String::new(),
        None => format!("; expected one of {all}"),
    }
}
