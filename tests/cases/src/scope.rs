//! Variables, tables and conditions.

use std::cell::Cell;
use std::rc::Rc;

use serde_json::{Map, Value, json};

use crate::schema;
use crate::server::{Server, names};

/// About how many bytes a case may expand to.
const EXPANDED_MAX: usize = 64 << 20;

/// The variables at one place of a case.
#[derive(Clone)]
pub(crate) struct Scope<'a> {
    pub(crate) server: &'a Server,
    /// The row of the case's table. Its values may contain variables.
    pub(crate) row: Rc<Map<String, Value>>,
    /// The rows of the enclosing steps, expanded.
    locals: Rc<Map<String, Value>>,
    spent: Rc<Cell<usize>>,
}

impl<'a> Scope<'a> {
    pub(crate) fn new(server: &'a Server, row: &Map<String, Value>) -> Self {
        Self {
            server,
            row: Rc::new(row.clone()),
            locals: Rc::default(),
            spent: Rc::default(),
        }
    }

    fn spend(&self, bytes: usize) -> Result<(), String> {
        self.spent.set(self.spent.get().saturating_add(bytes));
        match self.spent.get() <= EXPANDED_MAX {
            true => Ok(()),
            false => Err("the case expands to more than 64 MiB".into()),
        }
    }

    fn child(&self, bind: impl FnOnce(&mut Self)) -> Result<Self, String> {
        const COST: usize = 2048;
        self.spend(COST)?;
        let mut child = self.clone();
        bind(&mut child);
        Ok(child)
    }

    /// A scope for each row of a case's table.
    pub(crate) fn unexpanded_rows(&self, table: &Value) -> Result<Vec<Self>, String> {
        let scope = |row| self.child(|scope| bind(&mut scope.row, row));
        rows(table)?.iter().map(scope).collect()
    }

    /// A scope for each repetition of a step, event or action.
    pub(crate) fn repetitions(&self, object: &Value) -> Result<Vec<Self>, String> {
        match (self.fill(&object["each"])?, self.fill(&object["times"])?) {
            (Value::Null, Value::Null) => Ok(vec![self.clone()]),
            (table, Value::Null) => {
                let scope = |row| self.child(|scope| bind(&mut scope.locals, row));
                rows(&table)?.iter().map(scope).collect()
            }
            (Value::Null, times) => {
                let times = times.as_u64().ok_or("\"times\" must be a whole number")?;
                let scope = |n| {
                    self.child(|scope| {
                        Rc::make_mut(&mut scope.locals).extend([("n".into(), json!(n))])
                    })
                };
                (0..times).map(scope).collect()
            }
            _ => Err("\"each\" and \"times\" exclude each other".into()),
        }
    }

    /// An object without `each` and `times`, and with its members expanded. Those in `later` become null.
    pub(crate) fn members(&self, object: &Value, later: &[&str]) -> Result<Value, String> {
        let mut members = Map::new();
        for (name, value) in object.as_object().ok_or("expected an object")? {
            match name.as_str() {
                "each" | "times" => {}
                "..." => {
                    let Value::Object(more) = self.fill(value)? else {
                        return Err("\"...\" must be an object".into());
                    };
                    members.extend(more);
                }
                name if later.contains(&name) => members.extend([(name.into(), Value::Null)]),
                name => members.extend([(name.into(), self.fill(value)?)]),
            }
        }
        Ok(members.into())
    }

    /// The value with its variables replaced.
    pub(crate) fn fill(&self, value: &Value) -> Result<Value, String> {
        match value {
            Value::String(text) if text.contains('$') => match first_variable(text)? {
                Some(("", variable, "")) => self.evaluate(variable),
                _ => self.text(text).map(Value::String),
            },
            Value::Array(list) => list.iter().map(|value| self.fill(value)).collect(),
            Value::Object(members) => {
                let member =
                    |(name, value): (&String, _)| Ok((self.text(name)?, self.fill(value)?));
                members.iter().map(member).collect()
            }
            Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => Ok(value.clone()),
        }
    }

    fn text(&self, mut rest: &str) -> Result<String, String> {
        let mut text = String::new();
        while let Some((before, variable, after)) = first_variable(rest)? {
            let value = self.evaluate(variable)?;
            text += before;
            text += &value.as_str().map_or_else(|| value.to_string(), Into::into);
            rest = after;
        }
        Ok(text + rest)
    }

    /// The value of what stands between `${` and `}`.
    fn evaluate(&self, expression: &str) -> Result<Value, String> {
        let value = match expression.split_once(':') {
            Some((function, arguments)) => self.call(function, arguments)?.into(),
            None if expression.contains(' ') => self.compute(expression)?.into(),
            None => self.variable(expression)?,
        };
        let quoted_length = value.as_str().map(|text| text.len() + 2);
        self.spend(quoted_length.unwrap_or_else(|| value.to_string().len()))?;
        Ok(value)
    }

    fn variable(&self, name: &str) -> Result<Value, String> {
        let server = self.server;
        if let Some(value) = self.locals.get(name) {
            return Ok(value.clone());
        }
        if let Some(value) = self.row.get(name) {
            if !value.to_string().contains("${") {
                return Ok(value.clone());
            }
            // Without the variable itself, so that no value can contain itself.
            let mut outer = Self::new(server, &self.row);
            Rc::make_mut(&mut outer.row).remove(name);
            outer.spent = self.spent.clone();
            return outer.fill(value);
        }
        Ok(match (name, server.limits.get(name)) {
            (_, Some(limit)) => json!(limit),
            ("channel", _) => json!(server.channel),
            ("elsewhere", _) => json!(server.elsewhere()),
            ("random", _) => json!(server.random),
            ("token", _) => json!(format!("token{}", server.random)),
            ("host", _) => json!(server.host),
            ("$", _) => json!("$"),
            _ if name.contains(['+', '*', '/']) => {
                return Err(format!(
                    "${{{name}}}: put a space on each side of an operator"
                ));
            }
            _ => return Err(format!("unknown variable ${{{name}}}")),
        })
    }

    /// Arithmetic on whole numbers, from left to right.
    fn compute(&self, expression: &str) -> Result<u64, String> {
        let wrong = || format!("cannot compute ${{{expression}}}");
        let mut words = expression.split(' ');
        let number = |word: Option<&str>| {
            let word = word.ok_or_else(wrong)?;
            let literal = word.parse::<u64>();
            literal.or_else(|_| self.variable(word)?.as_u64().ok_or_else(wrong))
        };
        let mut result = number(words.next())?;
        while let Some(operator) = words.next() {
            let operand = number(words.next())?;
            let next = match operator {
                "+" => result.checked_add(operand),
                "-" => result.checked_sub(operand),
                "*" => result.checked_mul(operand),
                "/" => result.checked_div(operand),
                "min" => Some(result.min(operand)),
                "max" => Some(result.max(operand)),
                _ => None,
            };
            result = next.ok_or_else(wrong)?;
        }
        Ok(result)
    }

    fn call(&self, function: &str, arguments: &str) -> Result<String, String> {
        let (first, second) = arguments
            .split_once(':')
            .unwrap_or((arguments, "${channel}"));
        if second.contains(':') {
            return Err(format!("{function} takes at most two arguments"));
        }
        let (first, second) = (self.text(first)?, self.text(second)?);
        Ok(match function {
            "header" => self.server.header(&first, &second),
            "announcement" => format!("{{{}}}", names(&first, &second)),
            "names" => names(&first, &second),
            "auth" => self.server.auth(&first, &second),
            "hash" => self.server.hash(&first, &second),
            "digits" => self.server.digits(&first, &second),
            "zeros" => self.server.uid_with_zeros(&first)?,
            "repeat" => {
                let count = second.parse().map_err(|_| "repeat needs a count")?;
                self.spend(first.len().saturating_mul(count))?;
                first.repeat(count)
            }
            _ => return Err(format!("unknown function {function}")),
        })
    }

    /// The first of these conditions that the server does not meet, as a sentence.
    pub(crate) fn unmet(&self, needs: &Value) -> Result<Option<String>, String> {
        if needs.is_null() {
            return Ok(None);
        }
        let needs = self.fill(needs)?;
        schema::check("case_needs", &needs)?;
        let mut names = schema::names(&needs).into_iter();
        Ok(names.find_map(|name| self.server.unmet(name, &needs)))
    }
}

fn rows(table: &Value) -> Result<&Vec<Value>, &'static str> {
    let rows = table.as_array().filter(|rows| !rows.is_empty());
    rows.ok_or("\"each\" must be a list of at least one row")
}

fn bind(variables: &mut Rc<Map<String, Value>>, row: &Value) {
    let variables = Rc::make_mut(variables);
    variables.insert("it".into(), row.clone());
    variables.extend(row.as_object().cloned().unwrap_or_default());
}

/// The text before the first variable, within its braces, and after it.
fn first_variable(text: &str) -> Result<Option<(&str, &str, &str)>, String> {
    let Some((before, rest)) = text.split_once("${") else {
        return Ok(None);
    };
    let mut depth = 1;
    let parts = rest.split_once(|character| {
        depth += i32::from(character == '{') - i32::from(character == '}');
        depth == 0
    });
    let (variable, after) = parts.ok_or_else(|| format!("${{ without }} in {text:?}"))?;
    Ok(Some((before, variable, after)))
}
