"""The page with an external cluster's repair commands, in Chromium."""

from tests.engine.external.surveys import answers_of, check_with


def test_download_has_the_data_directory_that_was_just_typed(tab):
    for serving in (3, 2):
        check_with("a", answers_of(("cp1", "cp2", "cp3"), serving, 3 - serving))
    page = tab.open("/clusters/a/repair-commands/")
    page.get_by_label("Data directory", exact=True).fill("/srv/typed")
    with page.expect_download() as download:
        page.get_by_role("button", name="Download").click()
    assert "data=/srv/typed\n" in download.value.path().read_text()
