"""The contract that every service follows, stand-in or real: data only, without drivers."""
