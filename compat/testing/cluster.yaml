topics:
  prices:
    records: [{value: seeded}]
users:
  shop: {password: {env: SHOP_PASSWORD}}
acls:
  - {principal: shop, allow: read, resources: ["topic:prices"]}
