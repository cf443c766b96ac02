//! Restores the fields that serde omits when it serializes a value.

use super::defaults::parsed;
use super::shape::{Field, Shape};
use crate::service::Value;

/// Fills in omitted fields as the library does, and fails where the library would.
pub(super) fn complete<'a>(shape: &'a Shape, value: &mut Value<'a>) -> Result<(), String> {
    match (shape, value) {
        (Shape::List(item), Value::Array(items)) => {
            items.iter_mut().try_for_each(|each| complete(item, each))
        }
        (Shape::Map(item), Value::Map(items)) => {
            items.iter_mut().skip(1).step_by(2).try_for_each(|each| complete(item, each))
        }
        (Shape::Tuple(elements), Value::Array(items)) => {
            elements.iter().zip(items).try_for_each(|(element, each)| complete(element, each))
        }
        (Shape::Record(fields), Value::Map(items)) => complete_record(fields, items),
        _ => Ok(()),
    }
}

fn complete_record<'a>(fields: &'a [Field], items: &mut Vec<Value<'a>>) -> Result<(), String> {
    for pair in items.chunks_exact_mut(2) {
        let name = pair[0].text().unwrap_or("");
        let field = fields.iter().find(|field| field.names.iter().any(|it| it == name));
        let field = field.ok_or_else(|| {
            format!("field '{name}' is serialized but not deserialized. Do both, under one name")
        })?;
        pair[0] = field.names[0].as_str().into();
        complete(&field.shape, &mut pair[1])?;
    }
    for field in fields {
        let name = field.names[0].as_str();
        if items.iter().step_by(2).all(|key| *key != name.into()) {
            let default = field.default.as_ref().ok_or_else(|| {
                format!("field '{name}' is not serialized. Remove the attribute that skips it")
            })?;
            let mut default = parsed(default);
            complete(&field.shape, &mut default)?;
            items.extend([name.into(), default]);
        }
    }
    Ok(())
}
