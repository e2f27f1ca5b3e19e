"""Records the API of a small workspace, changes it, and looks at what the check reports."""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

CHECK = Path(__file__).resolve().with_name("check.py")

# For each module: its released source, its changed source, and the kind and path of a line that must be reported.
BREAKS = {
    "removed_function": ("pub fn f() {}", "", "fn f"),
    "removed_hidden": ("#[doc(hidden)] pub fn f() {}", "", "fn f"),
    "removed_method": ("pub struct S; impl S { pub fn f() {} }", "pub struct S; impl S { fn f() {} }", "fn S::f"),
    "removed_export": ("pub struct S; pub use S as T;", "pub struct S;", "use T"),
    "removed_derive": ("#[derive(Clone)] pub struct S;", "pub struct S;", "impl S"),
    "new_field": ("pub struct S { pub a: u8 }", "pub struct S { pub a: u8, pub b: u8 }", "literal S"),
    "new_private_field": ("pub struct S { pub a: u8 }", "pub struct S { pub a: u8, b: u8 }", "literal S"),
    "new_tuple_field": ("pub struct S(pub u8);", "pub struct S(pub u8, u8);", "literal S"),
    "new_variant": ("pub enum E { A }", "pub enum E { A, B }", "match E"),
    "new_hidden_variant": ("pub enum E { A }", "pub enum E { A, #[doc(hidden)] B }", "match E"),
    "new_variant_field": ("pub enum E { A { a: u8 } }", "pub enum E { A { a: u8, b: u8 } }", "literal E::A"),
    "non_exhaustive": ("pub enum E { A }", "#[non_exhaustive] pub enum E { A }", "match E"),
    "new_parameter": ("pub fn f() {}", "pub fn f(_: u8) {}", "fn f"),
    "parameter_type": ("pub fn f(_: u8) {}", "pub fn f(_: impl Into<u8>) {}", "fn f"),
    "type_argument": ("pub fn f(_: &Option<u8>) {}", "pub fn f(_: &Option<u16>) {}", "fn f"),
    "field_type": ("pub struct S(pub std::io::Error);", "pub struct S(pub std::fmt::Error);", "field S.0"),
    "new_bound": ("pub fn f<T>(_: T) {}", "pub fn f<T>(_: T) where T: Send {}", "fn f"),
    "private_bound": ("pub fn f<T>(_: T) {}", "trait P {} pub fn f<T: P>(_: T) {}", "fn f"),
    "now_async": ("pub fn f() {}", "pub async fn f() {}", "fn f"),
    "not_const": ("pub const fn f() {}", "pub fn f() {}", "const-fn f"),
    "not_send": ("pub struct S(u8);", "pub struct S(std::rc::Rc<u8>);", "impl S"),
    "required_method": ("pub trait T {}", "pub trait T { fn f(&self); }", "requires T"),
    "behind_alias": ("type A = u8; pub fn f(_: A) {}", "type A = i8; pub fn f(_: A) {}", "fn f"),
    "same_name_other_type": (
        "pub struct S; pub fn f(_: S) {}",
        "pub struct S; pub mod m { pub struct S; } pub fn f(_: m::S) {}",
        "fn f",
    ),
    "export_became_a_copy": ("pub struct S; pub use S as T;", "pub struct S; pub struct T;", "use T"),
}

COMPATIBLE = {
    "plumbing": ("#[doc(hidden)] pub mod internal { pub fn f() {} }", ""),
    "internal_type": (
        """pub struct S; pub mod internal { #[derive(Clone)] pub struct I; impl I { pub fn f() {} }
        impl From<I> for super::S { fn from(_: I) -> Self { Self } } }""",
        "pub struct S;",
    ),
    "additions": ("pub struct S;", "#[derive(Clone)] pub struct S; impl S { pub fn f() {} } pub fn f() {}"),
    "open_struct": ("pub struct S { pub a: u8, b: u8 }", "pub struct S { pub a: u8, pub c: u8, d: u8 }"),
    "open_enum": ("#[non_exhaustive] pub enum E { A }", "#[non_exhaustive] pub enum E { A, B }"),
    "provided_method": ("pub trait T {}", "pub trait T { fn f(&self) {} }"),
    "deprecated": ("pub fn f(a: u8) {}", "#[deprecated] #[doc(hidden)] pub const fn f(b: u8) {}"),
    "renamed": ("pub struct Old; pub fn f(_: Old) {}", "pub struct New; pub use New as Old; pub fn f(_: New) {}"),
    "where_clause": ("pub fn f<T: Send + Copy>(_: T) {}", "pub fn f<T>(_: T) where T: Copy + Send {}"),
    "own_type": ("pub struct S; impl S { pub fn f(_: S) {} }", "pub struct S; impl S { pub fn f(_: Self) {} }"),
    "alias": ("pub fn f(_: Option<&u8>) {}", "type A<'a, T> = Option<&'a T>; pub fn f(_: A<u8>) {}"),
}

MOVABLE = """
    pub struct Config { pub port: u16 }
    pub enum Kind { Text }
    pub trait Store { fn kind(&self) -> Kind; }
    impl From<Config> for u16 { fn from(config: Config) -> u16 { config.port } }
    impl Config { pub fn open(&self, _: &dyn Store) -> u8 { 0 } }
"""


def modules(sources: dict[str, str]) -> str:
    return "\n".join(f"pub mod {name} {{ {source} }}" for name, source in sources.items())


class Check(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "Cargo.toml").write_text('[workspace]\nresolver = "3"\nmembers = ["crates/*"]\n')

    def crate(self, name: str, source: str, dependency: str = "", features: str = "") -> None:
        folder = self.root / "crates" / name
        (folder / "src").mkdir(parents=True, exist_ok=True)
        (folder / "src/lib.rs").write_text(f"#![allow(warnings)]\n{source}")
        dependencies = f'{dependency}.path = "../{dependency}"' if dependency else ""
        package = f'name = "{name}"\nedition = "2024"'
        manifest = f"[package]\n{package}\n[dependencies]\n{dependencies}\n[features]\n{features}\n"
        (folder / "Cargo.toml").write_text(manifest)

    def check(self, *options: str) -> subprocess.CompletedProcess[str]:
        subprocess.run(["cargo", "generate-lockfile", "--quiet", "--offline"], cwd=self.root, check=True)
        command = [sys.executable, str(CHECK), f"--root={self.root}", f"--releases={self.root}", *options]
        environment = os.environ | {"CARGO_TARGET_DIR": str(self.root / "target")}
        return subprocess.run(command, env=environment, check=False, capture_output=True, text=True)

    def release(self) -> None:
        git = ["git", "-c", "user.name=test", "-c", "user.email=test@mles.invalid", "-c", "commit.gpgsign=false"]
        for arguments in (["init", "--quiet"], ["add", "crates"], ["commit", "--quiet", "--message=Release"]):
            subprocess.run(git + arguments, cwd=self.root, check=True)
        result = self.check("--record")
        self.assertEqual(result.returncode, 0, result.stderr)

    def assert_compatible(self) -> None:
        result = self.check()
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)

    def reported(self) -> set[str]:
        """Expects the check to fail, and returns the kind and path of each reported line."""
        result = self.check()
        self.assertIn("breaks existing programs", result.stderr)
        self.assertEqual(result.returncode, 1)
        return {" ".join(line.split()[1:3]) for line in result.stdout.splitlines() if line.startswith("released: ")}

    def test_each_kind_of_break_is_reported(self) -> None:
        self.crate("one", modules({name: case[0] for name, case in BREAKS.items()}), features="extra = []")
        self.release()
        self.crate("one", modules({name: case[1] for name, case in BREAKS.items()}))
        reported = self.reported()
        self.assertIn("feature one/extra", reported)
        for name, (_, _, expected) in BREAKS.items():
            with self.subTest(name):
                self.assertIn(expected.replace(" ", f" one::{name}::"), reported)

    def test_compatible_changes_pass(self) -> None:
        self.crate("one", modules({name: case[0] for name, case in COMPATIBLE.items()}))
        self.release()
        self.crate("one", modules({name: case[1] for name, case in COMPATIBLE.items()}))
        self.assert_compatible()

    def test_items_are_followed_into_another_crate(self) -> None:
        user = "pub use one::Config; pub fn start(_: Config) -> one::Kind { one::Kind::Text }"
        self.crate("one", MOVABLE)
        self.crate("two", user, dependency="one")
        self.release()
        self.crate("one", "pub use server::first::*;", dependency="server")
        self.crate("two", "pub use server::{first::Config, run as start};", dependency="server")
        server = "mod inner { %s } pub mod first { pub use crate::inner::*; } pub use inner::start as run;"
        moved = MOVABLE + "pub fn start(_: Config) -> Kind { Kind::Text }"
        self.crate("server", server % moved)
        self.assert_compatible()
        self.crate("server", server % moved.replace("{ Text }", "{ Text, Binary }").replace("-> u8", "-> u16"))
        self.assertEqual(self.reported(), {"match one::Kind", "fn one::Config::open"})

    def test_a_missing_release_is_an_error(self) -> None:
        self.crate("one", "")
        self.assertIn("no released API", self.check().stderr)

    def test_uncommitted_changes_are_not_recorded(self) -> None:
        self.crate("one", "")
        self.release()
        self.crate("one", "pub fn f() {}")
        self.assertIn("uncommitted changes", self.check("--record").stderr)
