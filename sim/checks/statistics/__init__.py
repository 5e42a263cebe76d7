"""Statistics for measurements: percentiles and shares with confidence bounds, warm-up, ratios, error budgets.

Pure functions of samples. Functions that need randomness take a seeded generator.
"""
