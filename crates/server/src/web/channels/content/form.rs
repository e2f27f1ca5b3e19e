//! Recognizes an HTML form, which members would see with its field names and its encoding (spec: Q3.8).

use super::Warning;
use super::content_type::Category;

/// The warning for a body that is a form.
pub(in crate::web::channels) fn warning(category: Category, body: &[u8]) -> Option<Warning> {
    match category {
        Category::Multipart => Some(Warning::Multipart),
        Category::UrlEncoded => is_form(body).then_some(Warning::UrlEncodedForm),
        Category::Missing | Category::Text | Category::Binary => None,
    }
}

/// `curl -d` declares every body as a form, so the content decides. A plain reading such as `temp=21` is readable as it
/// is, and does not count.
pub(in crate::web::channels) fn is_form(body: &[u8]) -> bool {
    let is_name = |byte: &u8| byte.is_ascii_alphanumeric() || b"_-.%[]".contains(byte);
    let is_field = |field: &[u8]| {
        let name = field.iter().take_while(|byte| is_name(byte)).count();
        name > 0 && field.get(name) == Some(&b'=') && field.iter().all(u8::is_ascii_graphic)
    };
    let is_encoded = || body.iter().any(|byte| b"&%+".contains(byte));
    body.split(|byte| *byte == b'&').all(is_field)
        && (is_encoded() || body.starts_with(b"message=") || body.starts_with(b"text="))
}
