"""A package imports each of its exports on first use."""

import sys
from importlib import import_module

import pytest

INIT = """
from typing import TYPE_CHECKING
from clusters.compat.lazy_exports import export_on_use
if TYPE_CHECKING:
    from sample_package.first import one
    from sample_package.second import two
    second = two
export_on_use(__name__)
"""


@pytest.fixture
def package(tmp_path, monkeypatch):
    folder = tmp_path / "sample_package"
    folder.mkdir()
    (folder / "__init__.py").write_text(INIT)
    (folder / "first.py").write_text("def one(actor): return actor")
    (folder / "second.py").write_text("two = 2")
    monkeypatch.syspath_prepend(tmp_path)
    yield import_module("sample_package")
    for name in ("", ".first", ".second"):
        sys.modules.pop(f"sample_package{name}", None)


def test_only_the_module_of_a_used_export_is_imported(package):
    assert package.__all__ == ["one", "second", "two"]
    assert "two" in dir(package)
    assert package.one(asker="ann") == "ann"
    assert not hasattr(package, "three")
    assert "sample_package.second" not in sys.modules


def test_a_submodule_does_not_hide_an_export(package):
    import_module("sample_package.second")

    assert package.second == 2
