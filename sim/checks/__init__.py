"""Judgement from files alone: a history goes in, verdicts and figures come out."""
