"""Prints what a program may rely on in the Python library, for `check`."""

import dataclasses
import enum
import importlib
import inspect
import types
from collections.abc import Callable
from typing import Any, Union, get_args, get_origin, get_type_hints

PROTOCOLS = {f"__{name}__" for name in ("enter", "exit", "iter", "next", "aenter", "aexit", "aiter", "anext", "await")}


def alternatives(hint: object) -> list[str]:
    """Spells each member of a union without its module, in the same way in every version of Python."""
    origin, arguments = get_origin(hint), get_args(hint)
    if origin in (Union, types.UnionType):
        return sorted(map(spell, arguments))
    if origin is not None:
        return [f"{spell(origin)}[{', '.join(map(spell, arguments))}]"]
    return [getattr(hint, "__name__", repr(hint))]


def spell(hint: object) -> str:
    return " | ".join(alternatives(hint))


def print_function(path: str, function: Callable[..., object]) -> None:
    signature, hints = inspect.signature(function), get_type_hints(function)
    print(path, "resolves to" if inspect.iscoroutinefunction(function) else "returns", spell(hints.get("return")))
    for count in range(len(signature.parameters) + 1):
        try:
            signature.bind(*range(count))
        except TypeError:
            continue
        print(path, f"takes {count} arguments")
    for index, (name, parameter) in enumerate(signature.parameters.items()):
        if name == "self":
            continue
        if parameter.kind is not parameter.KEYWORD_ONLY:
            print(f"{path}({name}) has position {index}")
        if parameter.default is not parameter.empty:
            print(f"{path}({name}) defaults to {parameter.default!r}")
        for alternative in alternatives(hints[name]):
            print(f"{path}({name}{'/' * (parameter.kind is parameter.POSITIONAL_ONLY)}) accepts {alternative}")


def print_class(path: str, cls: type[Any]) -> None:
    if issubclass(cls, enum.Enum):
        for member in cls:
            print(f"{path}.{member.name} is {member.value!r}")
        return
    special = PROTOCOLS
    if issubclass(cls, Exception):
        for base in cls.__mro__:
            print(path, "is caught as", base.__name__)
        for name in vars(cls("text")):
            print(f"{path}.{name} exists")
    if issubclass(cls, Exception) or dataclasses.is_dataclass(cls):  # Programs construct only these classes.
        special = special | {"__init__"}
    for name, hint in get_type_hints(cls).items():
        print(f"{path}.{name} is {spell(hint)}")
    for name, value in inspect.getmembers(cls):
        if name.startswith("_") and name not in special:
            continue
        if isinstance(value, property):
            print(f"{path}.{name} is {spell(get_type_hints(value.fget)['return'])}")
        elif inspect.isfunction(value):
            print_function(f"{path}.{name}", value)


for module in map(importlib.import_module, ["mles", "mles.aio"]):
    for export in module.__all__:
        item, item_path = getattr(module, export), f"{module.__name__}.{export}"
        if inspect.isclass(item):
            print_class(item_path, item)
        elif inspect.isfunction(item):
            print_function(item_path, item)
        else:
            print(item_path, "is", spell(item))
