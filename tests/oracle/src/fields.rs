//! Reads JSON values, with errors that name the field.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::ops::RangeInclusive;

use data_encoding::HEXLOWER;
use mles_sansio::{HEADER_MAX, Key, Name};
use serde_json::Value;

use crate::Result;

/// The largest whole number that a double-precision number represents exactly.
pub(crate) const NUMBER_MAX: u64 = (1 << 53) - 1;

/// A value, and its place in the line.
pub(crate) struct Field<'a> {
    /// Such as `rules[2].key`. It is empty for the whole line.
    path: String,
    pub(crate) value: &'a Value,
}

/// The fields of an object that have not been read yet.
pub(crate) struct Object<'a> {
    path: String,
    unread: BTreeMap<&'a str, &'a Value>,
}

impl<'a> Field<'a> {
    pub(crate) fn root(value: &'a Value) -> Self {
        let path = String::new();
        Self { path, value }
    }

    pub(crate) fn error(&self, problem: impl Display) -> String {
        match self.path.is_empty() {
            true => problem.to_string(),
            false => format!("field \"{}\": {problem}", self.path),
        }
    }

    pub(crate) fn text(&self) -> Result<&'a str> {
        let text = self.value.as_str();
        text.ok_or_else(|| self.error("expected a string"))
    }

    pub(crate) fn name(&self) -> Result<Name> {
        let text = self.text()?;
        if !(1..=HEADER_MAX).contains(&text.len()) || text.contains('\0') {
            return Err(self.error(format!("expected 1 to {HEADER_MAX} bytes without NUL")));
        }
        Ok(text.into())
    }

    pub(crate) fn key(&self) -> Result<Key> {
        Key::new(self.text()?.as_bytes()).ok_or_else(|| self.error("a key must not be empty"))
    }

    pub(crate) fn number(&self) -> Result<u64> {
        self.number_in(0..=NUMBER_MAX)
    }

    pub(crate) fn number_in<T>(&self, range: RangeInclusive<T>) -> Result<T>
    where
        T: TryFrom<i64> + PartialOrd + Display,
    {
        let number = self.value.as_i64().and_then(|it| T::try_from(it).ok());
        number.filter(|it| range.contains(it)).ok_or_else(|| {
            let (min, max) = (range.start(), range.end());
            self.error(format!("expected a whole number from {min} to {max}"))
        })
    }

    pub(crate) fn bytes(&self) -> Result<Vec<u8>> {
        let bytes = HEXLOWER.decode(self.text()?.as_bytes());
        bytes.map_err(|_| self.error("expected pairs of lower-case hexadecimal digits"))
    }

    pub(crate) fn byte_array<const N: usize>(&self) -> Result<[u8; N]> {
        let array = self.bytes()?.try_into();
        array.map_err(|_| self.error(format!("expected {} hexadecimal digits", 2 * N)))
    }

    /// A node id or a nonce.
    pub(crate) fn id(&self) -> Result<u128> {
        self.byte_array().map(u128::from_be_bytes)
    }

    pub(crate) fn choice<T: Copy>(&self, choices: &[(&str, T)]) -> Result<T> {
        let found = choices.iter().find(|(word, _)| self.value == word);
        found.map(|(_, choice)| *choice).ok_or_else(|| {
            let words = Vec::from_iter(choices.iter().map(|(word, _)| *word));
            self.error(format!("expected one of: {}", words.join(", ")))
        })
    }

    pub(crate) fn list<T>(&self, mut read: impl FnMut(&Self) -> Result<T>) -> Result<Vec<T>> {
        let items = self.value.as_array();
        let items = items.ok_or_else(|| self.error("expected an array"))?;
        let read_item = |(index, value)| {
            let path = format!("{}[{index}]", self.path);
            read(&Self { path, value })
        };
        items.iter().enumerate().map(read_item).collect()
    }

    /// Reads an object. A field that `read` does not ask for is an error.
    pub(crate) fn object<T>(&self, read: impl FnOnce(&mut Object<'a>) -> Result<T>) -> Result<T> {
        let fields = self.value.as_object();
        let fields = fields.ok_or_else(|| self.error("expected a JSON object"))?;
        let mut object = Object {
            path: self.path.clone(),
            unread: fields.iter().map(|(name, it)| (&**name, it)).collect(),
        };
        let result = read(&mut object)?;
        match object.unread.keys().next() {
            None => Ok(result),
            Some(name) => {
                let name = String::from_iter(name.chars().take(40));
                Err(object.error(&name.escape_debug().to_string(), "not allowed here"))
            }
        }
    }
}

impl<'a> Object<'a> {
    /// A field whose value is null counts as absent.
    pub(crate) fn optional(&mut self, name: &str) -> Option<Field<'a>> {
        let value = self.unread.remove(name).filter(|it| !it.is_null())?;
        let path = self.path_of(name);
        Some(Field { path, value })
    }

    pub(crate) fn required(&mut self, name: &str) -> Result<Field<'a>> {
        let field = self.optional(name);
        field.ok_or_else(|| self.error(name, "missing"))
    }

    /// Reads an optional field.
    pub(crate) fn get<T>(
        &mut self,
        name: &str,
        read: impl FnOnce(&Field<'a>) -> Result<T>,
    ) -> Result<Option<T>> {
        self.optional(name).as_ref().map(read).transpose()
    }

    /// Reads an array that is empty if it is absent.
    pub(crate) fn list<T>(
        &mut self,
        name: &str,
        read: impl FnMut(&Field<'a>) -> Result<T>,
    ) -> Result<Vec<T>> {
        Ok(self.get(name, |it| it.list(read))?.unwrap_or_default())
    }

    /// Reads a boolean that is false if it is absent.
    pub(crate) fn flag(&mut self, name: &str) -> Result<bool> {
        let value = self
            .optional(name)
            .map_or(Some(false), |it| it.value.as_bool());
        value.ok_or_else(|| self.error(name, "expected true or false"))
    }

    pub(crate) fn error(&self, name: &str, problem: &str) -> String {
        format!("field \"{}\": {problem}", self.path_of(name))
    }

    fn path_of(&self, name: &str) -> String {
        match self.path.is_empty() {
            true => name.to_owned(),
            false => format!("{}.{name}", self.path),
        }
    }
}
