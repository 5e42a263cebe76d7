# The documented platform, with this folder's Laravel program as products-service.
schema: 1
extends: ecommerce

services:
  products:  # keeps its documented name, database, cache and bucket
    build: .
    framework: laravel
    env:
      MINIO_ENDPOINT: ${AWS_ENDPOINT_URL}
      MINIO_ACCESS_KEY: ${AWS_ACCESS_KEY_ID}
      MINIO_SECRET_KEY: ${AWS_SECRET_ACCESS_KEY}
      MINIO_BUCKET: ${AWS_BUCKET}
    queues: [products.publishing]
    declaresQueues: true
