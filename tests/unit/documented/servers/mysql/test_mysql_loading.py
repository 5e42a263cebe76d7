"""Rewriting a MySQL dump so that secondary indexes are built after the rows, with the same result."""

from __future__ import annotations

import pytest

from sim.documented.servers.mysql.backup.loading import indexes_last

_ROWS = b"INSERT INTO `t` VALUES " + b",".join(b"(%d,'KEY `x`')" % n for n in range(20_000)) + b";\n"
_TABLE = b"""\
DROP TABLE IF EXISTS `t`;
CREATE TABLE `t` (
  `id` int NOT NULL AUTO_INCREMENT,
  `a, b` varchar(20) DEFAULT NULL,
  PRIMARY KEY (`id`),
  UNIQUE KEY `u` (`id`,`a, b`)%s
) ENGINE=InnoDB;

/*!40000 ALTER TABLE `t` DISABLE KEYS */;
"""
_END = b"""\
%s/*!40000 ALTER TABLE `t` ENABLE KEYS */;
DELIMITER ;;
CREATE PROCEDURE `p`()
BEGIN
CREATE TABLE `t` (
  KEY `k` (`id`)
);
END ;;
DELIMITER ;
"""


@pytest.mark.parametrize("size", [3, 4096, 10_000_000])
def test_secondary_indexes_are_created_after_the_rows(size: int) -> None:
    """A row or a stored procedure that contains the text of an index stays unchanged."""
    dump = _TABLE % b",\n  KEY `k` (`a, b`),\n  KEY `l` (`id`,`a, b`)" + _ROWS + _END % b""
    chunks = (dump[at : at + size] for at in range(0, len(dump), size))
    added = b"ALTER TABLE `t` ADD KEY `k` (`a, b`), ADD KEY `l` (`id`,`a, b`);\n"
    assert b"".join(indexes_last(chunks)) == _TABLE % b"" + _ROWS + _END % added


@pytest.mark.parametrize(
    "definition",
    [
        "`id` int,\n  KEY `k` (`id`),\n  CONSTRAINT `f` FOREIGN KEY (`id`) REFERENCES `u` (`id`)",
        "`id` int NOT NULL AUTO_INCREMENT,\n  KEY `k` (`id`)",
        "`id` int,\n  PRIMARY KEY (`id`)",
    ],
)
def test_index_that_the_table_needs_at_creation_stays(definition: str) -> None:
    """For a foreign key, for ``AUTO_INCREMENT``, or as the primary key."""
    dump = f"CREATE TABLE `t` (\n  {definition}\n) ENGINE=InnoDB;\n/*!40000 ALTER TABLE `t` ENABLE KEYS */;\n".encode()
    assert b"".join(indexes_last([dump])) == dump


def test_index_that_an_earlier_tables_foreign_key_needs_stays() -> None:
    """MySQL refuses to create the parent without it."""
    dump = (
        b"CREATE TABLE `line` (\n  `sku` int,\n  CONSTRAINT `f` FOREIGN KEY (`sku`) REFERENCES `shop`.`t` (`sku`)\n);\n"
        b"CREATE TABLE `t` (\n  `sku` int,\n  KEY `k` (`sku`)\n);\n/*!40000 ALTER TABLE `t` ENABLE KEYS */;\n"
    )
    assert b"".join(indexes_last([dump])) == dump
