//! Finds the fields that `#[serde(skip)]` hides, by the size of a struct and by its `Debug` text.
//! This is a guess, so it only excuses a value that is not equal when it is read back.

use std::alloc::Layout;

/// A struct, as it was deserialized.
pub struct Record {
    pub layout: Layout,
    pub fields: Vec<Layout>,
}

impl Record {
    /// `printed` is the `{:#?}` text of a value that contains the struct.
    pub fn has_hidden_fields(&self, type_name: &str, printed: &str) -> bool {
        let aligned = |size: usize, to: &Layout| (size + to.align() - 1) / to.align() * to.align();
        let size = self.layout.size();
        let packed = self.fields.iter().map(Layout::size).sum();
        let as_in_c = self.fields.iter().fold(0, |size, field| aligned(size, field) + field.size());
        match printed_field_count(type_name, printed) {
            Some(count) if count > self.fields.len() => size > packed,
            Some(_) if size == aligned(as_in_c, &self.layout) => false,
            _ => size > aligned(packed, &self.layout),
        }
    }
}

/// Gives the lowest count if structs of several modules have this name.
fn printed_field_count(type_name: &str, printed: &str) -> Option<usize> {
    let name = type_name.split('<').next()?.rsplit("::").next()?;
    let depth = |line: &str| (line.len() - line.trim_start().len()) / 4;
    let is_head = |line: &&str| {
        let head = line.strip_suffix(" {").or_else(|| line.strip_suffix('('));
        head.and_then(|head| head.rsplit(' ').next()) == Some(name)
    };
    let mut lines = printed.lines();
    let counts = std::iter::from_fn(|| {
        let inside = depth(lines.find(is_head)?) + 1;
        let body = lines.clone().take_while(|line| depth(line) >= inside);
        let field_ends = body.filter(|line| depth(line) == inside && line.ends_with(','));
        Some(field_ends.filter(|line| !line.contains("PhantomData")).count())
    });
    counts.min()
}
