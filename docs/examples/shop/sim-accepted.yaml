- rule: writes-lost
  subject: Deployment shop/redis
  reason: Redis is only a cache; the orders are read from MySQL again.
- rule: single-point-of-failure
  reason: A shop of this size can wait while a server restarts.
- rule: client-is-administrator
  reason: The shop's own two programs are the broker's only clients.
