import io

from etcdpanel.up.console import ProgressBar, format_table


class FakeTerminal(io.StringIO):
    def isatty(self):
        return True


def test_terminal_progress_redraws_one_line():
    terminal = FakeTerminal()
    progress = ProgressBar(terminal)

    progress.show(0, 2, "create network")
    progress.show(1, 2, "start demo-1")
    progress.end()

    assert terminal.getvalue().count("\r") == 2
    assert terminal.getvalue().count("\n") == 1
    assert "1/2  start demo-1" in terminal.getvalue()


def test_piped_progress_prints_one_line_per_change():
    pipe = io.StringIO()
    progress = ProgressBar(pipe)

    progress.show(0, 2, "create network")
    progress.show(0, 2, "create network")
    progress.show(2, 2, "succeeded")

    assert pipe.getvalue().splitlines() == [
        "[..............................] 0/2  create network",
        "[##############################] 2/2  succeeded",
    ]


def test_columns_are_as_wide_as_their_widest_cell():
    rows = [("NAME", "ID"), ("demo-1", "1f"), ("d", "2e")]

    assert format_table(rows).splitlines() == ["NAME    ID", "demo-1  1f", "d       2e"]
