-- Nothing reads this table, and its rows would keep their blocks from being deleted.
DROP TABLE outbox;
