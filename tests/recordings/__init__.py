"""Folders of real runs, as ``NAME.tar.xz``, and in ``NAME.txt`` what ``sim judge`` must make of each."""
