//! The names in the filters of control commands.

use mles_sansio::HEADER_MAX;

/// The name that an option gives, if the option is present.
pub(crate) fn name(option: &str, given: Option<&str>) -> Result<Option<String>, String> {
    match given.map(unescape) {
        // Most likely a script's variable is not set.
        Some(name) if name.is_empty() => Err(format!("{option} is empty: give a name")),
        Some(name) if name.len() > HEADER_MAX => Err(format!(
            "{option} is too long: a name has at most {HEADER_MAX} bytes"
        )),
        name => Ok(name),
    }
}

/// Replaces codes such as `\u{200b}` with their characters. Other backslashes stay.
pub(crate) fn unescape(text: &str) -> String {
    const START: &str = "\\u{";
    let decode = |part: &'_ str| {
        let (digits, rest) = part.split_once('}')?;
        let is_hex = digits.bytes().all(|byte| byte.is_ascii_hexdigit());
        let code = u32::from_str_radix(digits, 16).ok().filter(|_| is_hex)?;
        Some(format!("{}{rest}", char::from_u32(code)?))
    };
    let mut parts = text.split(START);
    let mut name = parts.next().unwrap_or_default().to_owned();
    name.extend(parts.map(|part| decode(part).unwrap_or_else(|| format!("{START}{part}"))));
    name
}
