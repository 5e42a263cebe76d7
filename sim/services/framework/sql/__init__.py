"""A service's database: transactions, migrations, the inbox and the outbox."""
