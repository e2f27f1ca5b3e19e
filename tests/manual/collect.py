"""Collects the sources of the manual and of the specification, for mdBook.

    collect.py DIRECTORY

mdBook reads only one directory, but each book links to files all over the repository. The copies
keep the repository's layout, so the same relative links work in the repository and on the website.
Links between the books require that their websites are in neighbouring directories, named as in BOOKS.
"""

import html
import os
import re
import shutil
import sys
from pathlib import Path
from urllib.parse import quote, unquote

ROOT = Path(__file__).resolve().parents[2]
# The table of contents of each book.
BOOKS = {"manual": ROOT / "docs/SUMMARY.md", "specification": ROOT / "spec/SUMMARY.md"}
# The path of a relative link, without its anchor.
LINK = re.compile(r"(?<=\]\()[^)#:\s]+(?=[)#])")


def resolve(page: Path, link: str) -> Path:
    """Returns the target of a link. Unlike `Path.resolve`, this keeps symbolic links."""
    return Path(os.path.normpath(page.parent / unquote(link)))


def targets(page: Path) -> set[Path]:
    """Returns the files and directories that a page links to. The link checker reports missing ones."""
    paths = (resolve(page, link) for link in LINK.findall(page.read_text(encoding="utf-8")))
    return {path for path in paths if path.exists() and path.is_relative_to(ROOT)}


def copy_directory(directory: Path, copy: Path) -> None:
    """Copies the files of a directory, and adds an index page, which a static website needs."""
    copy.mkdir(parents=True, exist_ok=True)
    items = ""
    for file in sorted(path for path in directory.iterdir() if path.is_file()):
        shutil.copyfile(file, copy / file.name)
        name = file.with_suffix(".html").name if file.suffix == ".md" else file.name
        items += f'<li><a href="{quote(name)}">{html.escape(file.name)}</a></li>\n'
    title = html.escape(directory.relative_to(ROOT).as_posix())
    index = f'<!doctype html>\n<meta charset="utf-8">\n<title>{title}</title>\n<h1>{title}</h1>\n<ul>\n{items}</ul>\n'
    if not (directory / "index.html").exists():
        (copy / "index.html").write_text(index, encoding="utf-8")


def text_for_website(page: Path, book_of: dict[Path, str]) -> str:
    """Returns a page whose links to the other book lead to that book's website."""

    def place(file: Path) -> Path:
        return book_of[file] / file.relative_to(ROOT)

    def relink(link: re.Match[str]) -> str:
        target = resolve(page, link[0])
        return os.path.relpath(place(target), place(page).parent) if target in book_of else link[0]

    return LINK.sub(relink, page.read_text(encoding="utf-8"))


def collect(name: str, book: Path) -> None:
    """Writes `book.toml` and the directory `src` into `book`."""
    book_of = {page: owner for owner, summary in BOOKS.items() for page in targets(summary) | {summary}}
    pages = {page for page, owner in book_of.items() if owner == name}
    attachments = {target for page in pages for target in targets(page)} - book_of.keys()
    if unlisted := sorted(file for file in attachments if file.suffix == ".md"):
        names = ", ".join(str(file.relative_to(ROOT)) for file in unlisted)
        sys.exit(f"error: the {name} links to pages that no SUMMARY.md lists: {names}")

    source = book / "src"
    # Pages come last, because a copied directory can contain their unchanged text.
    for file in [*attachments, *pages]:
        copy = source / file.relative_to(ROOT)
        copy.parent.mkdir(parents=True, exist_ok=True)
        if file in pages:
            copy.write_text(text_for_website(file, book_of), encoding="utf-8")
        elif file.is_dir():
            copy_directory(file, copy)
        else:
            shutil.copyfile(file, copy)
    summary = BOOKS[name]
    shutil.copyfile(summary.with_name("book.toml"), book / "book.toml")

    # mdBook expects the table of contents at the top, so its links must start from there.
    contents = summary.read_text(encoding="utf-8")
    contents = LINK.sub(lambda link: resolve(summary, link[0]).relative_to(ROOT).as_posix(), contents)
    # Other pages link to the table of contents, so it is also a page of the website.
    contents += f"\n---\n\n[All pages]({summary.relative_to(ROOT)})\n"
    (source / "SUMMARY.md").write_text(contents, encoding="utf-8")
    # mdBook's own start page is a copy of the first page, whose links break if it is in a subdirectory.
    first = Path(LINK.findall(contents)[0]).with_suffix(".html")
    redirect = f'<!doctype html>\n<meta http-equiv="refresh" content="0; url={first}">\n<a href="{first}">Start</a>\n'
    (source / "index.html").write_text(redirect, encoding="utf-8")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    for book_name in BOOKS:
        collect(book_name, Path(sys.argv[1]) / book_name)
