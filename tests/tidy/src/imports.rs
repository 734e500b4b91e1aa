//! The imports between the modules of a crate.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The path of a module in its crate. It is empty for the crate itself.
pub type Module = Vec<String>;

/// The paths that a module uses.
#[derive(Default)]
struct Paths {
    /// All absolute paths.
    used: Vec<Module>,
    /// Those that the module exports again.
    exported: Vec<Module>,
}

/// The modules that each module imports.
pub type Imports = BTreeMap<Module, BTreeSet<Module>>;

/// Finds the imports of all modules of a crate in their source texts.
pub fn imports(texts: &BTreeMap<Module, String>) -> Imports {
    let paths: BTreeMap<&Module, Paths> =
        texts.iter().map(|(module, text)| (module, paths(module, text, texts))).collect();
    let imported = |module: &Module| {
        let used = paths[module].used.iter().map(|path| origin(path, &paths));
        used.filter(|from| from != module).collect()
    };
    texts.keys().map(|module| (module.clone(), imported(module))).collect()
}

/// The module that defines an item, even if another one exports it again.
fn origin(path: &[String], paths: &BTreeMap<&Module, Paths>) -> Module {
    let is_module = |length: &usize| paths.contains_key(&path[..*length].to_vec());
    let module = path[..(0..=path.len()).rev().find(is_module).unwrap_or(0)].to_vec();
    let exported = path.get(module.len()).and_then(|item| {
        let mut all = paths[&module].exported.iter();
        all.find(|exported| exported.last() == Some(item) && exported[..] != *path)
    });
    exported.map_or(module, |exported| origin(exported, paths))
}

/// Returns a circle of imports, if there is a forbidden one. A circle is allowed if one of its
/// modules contains all others.
pub fn circle(imports: &Imports) -> Option<Vec<&Module>> {
    let edges = imports.iter().flat_map(|(from, all)| all.iter().map(move |to| (from, to)));
    let unrelated = edges.filter(|(from, to)| !from.starts_with(to) && !to.starts_with(from));
    unrelated.filter_map(|(from, to)| way_back(imports, from, to)).min_by_key(Vec::len)
}

/// The shortest way from a module back to the one that imports it. It avoids all modules that contain both.
fn way_back<'a>(imports: &'a Imports, start: &'a Module, next: &'a Module) -> Option<Vec<&'a Module>> {
    let mut ways = VecDeque::from([vec![start, next]]);
    let mut seen = BTreeSet::new();
    while let Some(way) = ways.pop_front() {
        let last = way[way.len() - 1];
        if last == start {
            return Some(way);
        }
        for module in &imports[last] {
            let contains_both = start.starts_with(module) && next.starts_with(module) && module != start;
            if !contains_both && seen.insert(module) {
                ways.push_back([&way[..], &[module]].concat());
            }
        }
    }
    None
}

/// The absolute paths in a module's source text, apart from its tests.
fn paths(module: &Module, text: &str, modules: &BTreeMap<Module, String>) -> Paths {
    let tokens = tokens(text.split("\n#[cfg(test)]\nmod tests {").next().unwrap_or_default());
    let mut paths = Paths::default();
    let mut at = 0;
    while at < tokens.len() {
        let is_export = at > 1 && tokens[at - 1] == "use" && ["pub", ")"].contains(&tokens[at - 2]);
        let mut found = Vec::new();
        read_paths(&tokens, &mut at, &[], &mut found);
        for path in found.iter().filter_map(|path| absolute(module, path, modules)) {
            if is_export {
                paths.exported.push(path.clone());
            }
            paths.used.push(path);
        }
    }
    paths
}

fn is_word(token: &str) -> bool {
    token.starts_with(|letter: char| letter.is_alphanumeric() || letter == '_')
}

/// The words and signs of a source text, without spaces, comments and strings.
fn tokens(text: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        let end = |at: Option<usize>| at.unwrap_or(rest.len());
        let length = match first {
            '/' if rest.starts_with("//") => end(rest.find('\n')),
            '\'' if rest.starts_with("'\"'") => 3,
            '"' => {
                let mut escaped = true;
                end(rest
                    .find(|letter| {
                        let ends = letter == '"' && !escaped;
                        escaped = letter == '\\' && !escaped;
                        ends
                    })
                    .map(|at| at + 1))
            }
            ':' if rest.starts_with("::") => 2,
            _ if is_word(rest) => end(rest.find(|letter: char| !letter.is_alphanumeric() && letter != '_')),
            _ => first.len_utf8(),
        };
        let token;
        (token, rest) = rest.split_at(length);
        if length <= 2 && !first.is_whitespace() || is_word(token) {
            tokens.push(token);
        }
    }
    tokens
}

/// Reads a path such as `a::b`, or all paths of a tree such as `a::{b, c::d}`. Passes over one token
/// if there is none.
fn read_paths<'a>(tokens: &[&'a str], at: &mut usize, before: &[&'a str], found: &mut Vec<Vec<&'a str>>) {
    let mut path = before.to_vec();
    while let Some(token) = tokens.get(*at) {
        *at += 1;
        if *token == "{" && !path.is_empty() {
            while tokens.get(*at).is_some_and(|token| *token != "}") {
                read_paths(tokens, at, &path, found);
            }
            *at += 1;
            return;
        }
        if !is_word(token) {
            break;
        }
        path.push(token);
        if tokens.get(*at) != Some(&"::") {
            // Another name for the item does not matter.
            *at += if tokens.get(*at) == Some(&"as") { 2 } else { 0 };
            break;
        }
        *at += 1;
    }
    if path.len() > before.len().max(1) {
        found.push(path);
    }
}

/// The path from the root of the crate. None for a path into another crate.
fn absolute(module: &Module, path: &[&str], modules: &BTreeMap<Module, String>) -> Option<Module> {
    let ups = path.iter().take_while(|word| **word == "super").count();
    let (mut base, rest) = match path[0] {
        "crate" => (Module::new(), &path[1..]),
        "self" => (module.clone(), &path[1..]),
        "super" => (module[..module.len().checked_sub(ups)?].to_vec(), &path[ups..]),
        _ => (module.clone(), path),
    };
    let is_known = ["crate", "self", "super"].contains(&path[0])
        || modules.contains_key(&[&base[..], &[rest[0].to_string()]].concat());
    base.extend(rest.iter().filter(|word| **word != "self").map(|word| word.to_string()));
    is_known.then_some(base)
}
