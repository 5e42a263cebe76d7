- rule: writes-lost
  subject: Deployment shop/redis
  reason: Redis is only a cache; the orders are read from MySQL again.
- rule: single-point-of-failure
  reason: A shop of this size can wait while a server restarts.
- rule: client-is-administrator
  reason: The shop's own two programs are the broker's only clients.
- rule: hang-not-restarted
  reason: Both programs give each of their calls a timeout, and take no locks.
- rule: journey-half-done
  reason: A parcel without an order is rare, and better than an order without a parcel.
