//! Writes one template that gives each node of a role its own text.
//!
//! For example, `--id=1` on one node and `--id=2` on the next become `--id={{ node.index + 1 }}`.
//!
//! The texts are consumed in lockstep. Each step removes from every text exactly what its piece
//! renders for that node, so no value can change.

use std::collections::BTreeMap;

use crate::cluster::Role;
use crate::variables::secrets::placeholder_at;

/// The fixed addresses of the Compose file.
#[derive(Default)]
pub(super) struct Addresses(BTreeMap<String, Owner>);

/// The node that has a fixed address.
#[derive(PartialEq)]
struct Owner {
    name: String,
    /// The expression for its address in a run.
    expression: String,
}

#[derive(Clone, Copy, PartialEq)]
enum Token<'a> {
    /// Digits, letters, or one other character.
    Text(&'a str),
    Address(&'a Owner),
    /// A key of `with`.
    Secret(&'a str),
}

enum Piece {
    Text(String),
    Expression(String),
}

impl Token<'_> {
    fn piece(self) -> Piece {
        match self {
            Self::Text(text) => Piece::Text(text.into()),
            Self::Address(owner) => Piece::Expression(owner.expression.clone()),
            Self::Secret(key) => Piece::Expression(format!("with.{key}")),
        }
    }
}

impl Addresses {
    /// Leaves out addresses that several nodes have, in different networks.
    pub(super) fn of(roles: &[Role]) -> Self {
        let mut owners = BTreeMap::<String, Vec<Owner>>::new();
        for role in roles {
            for (index, node) in role.nodes.iter().enumerate() {
                for address in &node.network.addresses {
                    let expression = format!("roles[{}][{index}].address", quoted(&role.name));
                    let owner = Owner { name: node.name.clone(), expression };
                    owners.entry(address.clone()).or_default().push(owner);
                }
            }
        }
        let only = |(address, mut all): (_, Vec<_>)| {
            if all.len() == 1 { Some((address, all.remove(0))) } else { None }
        };
        Self(owners.into_iter().filter_map(only).collect())
    }

    /// Returns the template for the texts of these nodes, given as (name, text).
    pub(super) fn template(&self, nodes: &[(&str, &str)]) -> String {
        let names: Vec<_> = nodes.iter().map(|(name, _)| *name).collect();
        let texts: Vec<_> = nodes.iter().map(|(_, text)| self.tokens(text)).collect();
        let name_tokens: Vec<_> = names.iter().map(|name| self.tokens(name)).collect();
        let texts_differ = texts.iter().any(|text| *text != texts[0]);
        let mut rests: Vec<_> = texts.iter().map(Vec::as_slice).collect();
        let mut pieces = Vec::new();
        while rests.iter().any(|rest| !rest.is_empty()) {
            // If all nodes have the same text, a name in it is not meant as each node's own.
            if texts_differ && let Some(name) = take_name(&mut rests, &name_tokens) {
                pieces.push(name);
            } else if let Some(token) = take_token(&mut rests, &names) {
                pieces.push(token);
            } else {
                pieces.push(take_difference(&mut rests));
            }
        }
        join(pieces)
    }

    fn tokens<'a>(&'a self, text: &'a str) -> Vec<Token<'a>> {
        let mut tokens = Vec::new();
        let mut start = 0;
        while let Some(first) = text[start..].chars().next() {
            let rest = &text[start..];
            let secret = placeholder_at(rest).map(|(key, length)| (Token::Secret(key), length));
            let special = secret.or_else(|| self.address_at(&text[..start], rest));
            let length = match first {
                '0'..='9' => prefix_while(rest, |c| c.is_ascii_digit()).len(),
                _ => prefix_while(rest, char::is_alphabetic).len().max(first.len_utf8()),
            };
            let (token, length) = special.unwrap_or((Token::Text(&rest[..length]), length));
            tokens.push(token);
            start += length;
        }
        tokens
    }

    /// Returns the address with which `rest` begins, unless it is a part of a longer word.
    fn address_at(&self, before: &str, rest: &str) -> Option<(Token<'_>, usize)> {
        let in_word = |c: char| c.is_alphanumeric() || c == '.';
        if before.ends_with(in_word) {
            return None;
        }
        let word = prefix_while(rest, in_word).trim_end_matches('.');
        Some((Token::Address(self.0.get(word)?), word.len()))
    }
}

/// Returns the longest prefix whose characters all belong.
fn prefix_while(text: &str, belongs: impl Fn(char) -> bool) -> &str {
    &text[..text.find(|c| !belongs(c)).unwrap_or(text.len())]
}

/// Takes each node's own name.
fn take_name(rests: &mut [&[Token<'_>]], names: &[Vec<Token<'_>>]) -> Option<Piece> {
    if !rests.iter().zip(names).all(|(rest, name)| rest.starts_with(name)) {
        return None;
    }
    for (rest, name) in rests.iter_mut().zip(names) {
        *rest = &rest[name.len()..];
    }
    Some(Piece::Expression("node.name".into()))
}

/// Takes a token that is the same for all nodes, their own address, or a number.
fn take_token(rests: &mut [&[Token<'_>]], names: &[&str]) -> Option<Piece> {
    let heads: Vec<_> = rests.iter().map(|rest| rest.first().copied()).collect::<Option<_>>()?;
    let is_own =
        |(head, name): (&Token<'_>, &&str)| matches!(head, Token::Address(it) if it.name == *name);
    let first = heads[0];
    let piece = if heads.iter().zip(names).all(is_own) {
        Piece::Expression("node.address".into())
    } else if heads.iter().all(|head| *head == first) {
        first.piece()
    } else {
        Piece::Expression(numbers(&heads)?)
    };
    rests.iter_mut().for_each(|rest| *rest = &rest[1..]);
    Some(piece)
}

/// Returns the expression for tokens that are all numbers.
fn numbers(tokens: &[Token<'_>]) -> Option<String> {
    let number = |token: &Token<'_>| match token {
        Token::Text(text) => text.parse::<u32>().ok(),
        Token::Address(_) | Token::Secret(_) => None,
    };
    let first = *tokens.iter().map(number).collect::<Option<Vec<_>>>()?.first()?;
    let mut counted = tokens.iter().zip(u64::from(first)..);
    let are_consecutive = counted.all(|(token, number)| *token == Token::Text(&number.to_string()));
    if !are_consecutive {
        Some(lookup(tokens.chunks(1)))
    } else if first == 0 {
        Some("node.index".into())
    } else {
        Some(format!("node.index + {first}"))
    }
}

/// Takes all but the common suffix of the texts, as a lookup by the node's index.
fn take_difference(rests: &mut [&[Token<'_>]]) -> Piece {
    let common = |rest: &&[Token<'_>]| {
        rest.iter().rev().zip(rests[0].iter().rev()).take_while(|(a, b)| a == b).count()
    };
    let end = rests.iter().map(common).min().unwrap_or_default();
    let expression = lookup(rests.iter().map(|rest| &rest[..rest.len() - end]));
    rests.iter_mut().for_each(|rest| *rest = &rest[rest.len() - end..]);
    Piece::Expression(expression)
}

/// Returns the expression that gives each node its own choice, by its index.
fn lookup<'a>(choices: impl Iterator<Item = &'a [Token<'a>]>) -> String {
    let choice = |tokens: &[Token<'_>]| {
        let pieces = merged(tokens.iter().map(|token| token.piece()));
        let operands = pieces.into_iter().map(|piece| match piece {
            Piece::Text(text) => quoted(&text),
            Piece::Expression(code) => code,
        });
        operands.reduce(|left, right| left + " ~ " + &right).unwrap_or_else(|| quoted(""))
    };
    format!("[{}][node.index]", Vec::from_iter(choices.map(choice)).join(", "))
}

/// Merges adjacent texts.
fn merged(pieces: impl IntoIterator<Item = Piece>) -> Vec<Piece> {
    let mut merged = Vec::new();
    for piece in pieces {
        match (merged.last_mut(), piece) {
            (Some(Piece::Text(last)), Piece::Text(text)) => *last += &text,
            (_, piece) => merged.push(piece),
        }
    }
    merged
}

fn join(pieces: Vec<Piece>) -> String {
    let mut template = String::new();
    for piece in merged(pieces) {
        match piece {
            Piece::Text(text) => template += &escaped(&text),
            Piece::Expression(code) => {
                // A brace before an expression would become a part of its opening.
                if template.ends_with('{') {
                    template += "{ '{' }}";
                }
                template += &format!("{{{{ {code} }}}}");
            }
        }
    }
    template
}

/// Keeps a text from being read as a template.
fn escaped(text: &str) -> String {
    let mut escaped = String::new();
    let mut chars = text.chars().peekable();
    while let Some(c) = chars.next() {
        match chars.next_if(|next| c == '{' && "{%#".contains(*next)) {
            Some(mark) => escaped.extend(["{{ '{", mark.encode_utf8(&mut [0; 4]), "' }}"]),
            None => escaped.push(c),
        }
    }
    escaped
}

/// Returns a string literal. It has no `}}`, which checks of templates would take for their end.
fn quoted(text: &str) -> String {
    let text = text.replace('\\', r"\\").replace('\'', r"\'").replace('\n', r"\n");
    format!("'{}'", text.replace("}}", r"\x7d\x7d"))
}
