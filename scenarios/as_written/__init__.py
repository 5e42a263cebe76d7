"""Runs parts of the document as they are written, beside the stack, and shows the damage that sim corrects."""
