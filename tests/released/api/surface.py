"""Describes the public API of a workspace as a set of lines, each of which a program can rely on.

An addition to the API only adds lines, and a break removes at least one. Each line begins with a kind and a path:

    fn, const, static, field, type   the item exists, and has this signature or type
    struct, enum, trait, mod, macro  the item exists
    variant                          the variant exists
    use                              the path is another name for this type or trait
    const-fn                         a constant expression can call the function
    literal                          a program can construct or destructure the type with exactly these fields
    match                            a program can match the enum with exactly these variants
    requires                         a program can implement the trait with exactly these items
    dyn                              the trait is dyn compatible
    impl                             the type implements this trait
    feature, default-feature         the package has this Cargo feature, and enables it by default

A type has one name in all lines: the path under which the release described it. So a definition can move to any module
or crate of the workspace, as long as the released paths re-export it.

A module with the name `internal` connects the crates of the workspace, and is not part of the API.
"""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace

from signatures import Writer
from workspace import Item, Json, Workspace, variant

TYPES = ("struct", "enum", "trait")
# The other auto traits are unstable, or change with nearly every private field.
AUTO_TRAITS = ("std::marker::Send", "std::marker::Sync", "std::marker::Unpin")
# Derive macros add these unstable traits.
IGNORED_TRAITS = ("std::marker::StructuralPartialEq", "std::clone::TrivialClone")


def describe(workspace: Workspace, released: set[str]) -> set[str]:
    """Returns the lines for a workspace. Types get the names that they have in the lines of `released`."""
    names = {line.split()[1] for line in released if line.split()[0] in TYPES}
    return set(Surface(workspace, names).lines())


def is_promise(line: str) -> bool:
    """Whether a new record contains this line. No program can use an `impl` block that names an internal type."""
    kind, path, *_ = line.split()
    subject = line.partition(" with ")[0] if kind == "impl" else path
    return "(private)::" not in subject


def namespace(target: Item | str) -> str:
    is_value = isinstance(target, Item) and target.kind in ("function", "constant", "static")
    return "value" if is_value else "type"


class Surface:
    def __init__(self, workspace: Workspace, released_names: set[str]) -> None:
        self.workspace = workspace
        self.released_names = released_names
        self.paths: dict[Item | str, list[str]] = defaultdict(list)
        for crate in workspace.crates:
            self.collect_paths(workspace.root(crate), crate, ())

    def collect_paths(self, target: Item | str, path: str, parents: tuple[Item, ...]) -> None:
        if isinstance(target, Item) and target.kind == "module" and target.name == "internal":
            return
        self.paths[target].append(path)
        if isinstance(target, Item) and target.kind == "module" and target not in parents:
            for (name, _), child in self.exports(target, ()).items():
                self.collect_paths(child, f"{path}::{name}", (*parents, target))

    def exports(self, module: Item, importers: tuple[Item, ...]) -> dict[tuple[str, str], Item | str]:
        """Returns the public items of a module or an enum, by name and namespace."""
        named: dict[tuple[str, str], Item | str] = {}
        from_globs: dict[tuple[str, str], Item | str] = {}
        for child in self.children(module, module.inner["variants" if module.kind == "enum" else "items"]):
            if child.kind != "use":
                if not (child.kind == "module" and child.inner["is_stripped"]):
                    named[child.name, namespace(child)] = child
                continue
            target = self.workspace.resolve(child.crate, child.inner["id"], child.inner["source"])
            if not child.inner["is_glob"]:
                named[child.inner["name"], namespace(target)] = target
            elif isinstance(target, str):
                from_globs["*", target] = target
            elif target not in importers:
                from_globs |= self.exports(target, (*importers, module))
        return from_globs | named

    def children(self, parent: Item, ids: Json) -> list[Item]:
        return [self.workspace.item(parent.crate, id) for id in ids if id is not None]

    def name_of(self, item: Item) -> str:
        """Prefers the released name, and then a path in the defining crate."""
        return min(
            self.paths.get(item, [f"(private)::{item.name}"]),
            key=lambda path: (path not in self.released_names, not path.startswith(f"{item.crate}::")),
        )

    def writer(self, item: Item) -> Writer:
        return Writer(self.workspace, item.crate, self.name_of)

    def lines(self) -> Iterator[str]:
        for package in self.workspace.packages.values():
            features = package["features"]
            yield from (f"feature {package['name']}/{name}" for name in features if name != "default")
            yield from (f"default-feature {package['name']}/{name}" for name in features.get("default", []))
        for target, paths in self.paths.items():
            for path in paths:
                yield from [f"use {path} = {target}"] if isinstance(target, str) else self.item(target, path)
        for block in self.workspace.implementations():
            yield from self.implementation(block)

    def item(self, item: Item, path: str, writer: Writer | None = None) -> Iterator[str]:
        writer, inner = writer or self.writer(item), item.inner
        match item.kind:
            case "struct" | "enum" | "trait" if path != self.name_of(item):
                yield f"use {path} = {self.name_of(item)}"
            case "struct":
                yield f"struct {path} {writer.generics(inner['generics'])}".strip()
                yield from self.fields(item, path)
            case "enum":
                yield from self.enum(item, path)
            case "variant":
                yield f"variant {path}"
                yield from self.fields(item, path)
            case "trait":
                yield from self.trait(item, path)
            case "function":
                yield f"fn {path} {writer.generics(inner['generics'])}{writer.signature(inner)}"
                if inner["header"]["is_const"]:
                    yield f"const-fn {path}"
            case "constant" | "assoc_const":
                yield f"const {path} {writer.type(inner['type'])}"
            case "static":
                yield f"static {path} {writer.type(inner['type'])}"
            case "type_alias":
                yield f"type {path} {writer.generics(inner['generics'])}= {writer.type(inner['type'])}"
            case "assoc_type":
                yield f"type {path} {writer.generics(inner['generics'])}: {writer.bounds(inner['bounds'])}".strip()
            case "module":
                yield f"mod {path}"
            case "macro":
                yield f"macro {path}"
            case kind:
                raise ValueError(f"unknown kind of item: {kind} {path}")

    def fields(self, item: Item, path: str) -> Iterator[str]:
        shape, content = variant(item.inner["kind"])
        ids = content if shape == "tuple" else content["fields"] if content else []
        has_private = None in ids or (isinstance(content, dict) and content["has_stripped_fields"])
        fields = self.children(item, ids)
        yield from (f"field {path}.{field.name} {self.writer(item).type(field.inner)}" for field in fields)
        if not has_private and "non_exhaustive" not in item.json["attrs"]:
            names = ", ".join(sorted(field.name for field in fields))
            yield f"literal {path}" + (
                "" if content is None else f" ({names})" if shape == "tuple" else f" {{{names}}}"
            )

    def enum(self, item: Item, path: str) -> Iterator[str]:
        yield f"enum {path} {self.writer(item).generics(item.inner['generics'])}".strip()
        variants = self.children(item, item.inner["variants"])
        for child in variants:
            yield from self.item(child, f"{path}::{child.name}")
        if "non_exhaustive" not in item.json["attrs"]:
            yield f"match {path} {{{', '.join(sorted(child.name for child in variants))}}}"

    def trait(self, item: Item, path: str) -> Iterator[str]:
        writer, inner = self.writer(item), item.inner
        yield f"trait {path} {writer.generics(inner['generics'])}: {writer.bounds(inner['bounds'])}".rstrip(": ")
        required = []
        for child in self.children(item, inner["items"]):
            yield from self.item(child, f"{path}::{child.name}")
            if not child.inner[{"function": "has_body", "assoc_const": "value", "assoc_type": "type"}[child.kind]]:
                required.append(child.name)
        yield f"requires {path} {{{', '.join(sorted(required))}}}"
        if inner["is_dyn_compatible"]:
            yield f"dyn {path}"

    def implementation(self, block: Item) -> Iterator[str]:
        writer, inner = self.writer(block), block.inner
        trait = inner["trait"] and writer.path(inner["trait"])
        if inner["is_negative"] or trait in IGNORED_TRAITS or (inner["is_synthetic"] and trait not in AUTO_TRAITS):
            return
        owner = writer.type(inner["for"])
        writer = replace(writer, substitutions={"Self": owner})
        generics = writer.generics(inner["generics"])
        condition = f" for {generics}" if generics else ""
        children = self.children(block, inner["items"])
        if trait:
            header = f"impl {owner} : {writer.path(inner['trait'])}{condition}"
            yield header
            types = (child for child in children if child.kind == "assoc_type")
            yield from (f"{header} with {child.name} = {writer.type(child.inner['type'])}" for child in types)
            return
        path, bracket, arguments = owner.partition("<")
        context = f" in impl{generics} {bracket}{arguments}".rstrip() if generics or arguments else ""
        for child in children:
            yield from (line + context for line in self.item(child, f"{path}::{child.name}", writer))
