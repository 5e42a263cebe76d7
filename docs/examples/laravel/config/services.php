<?php

return [
    'rabbitmq' => [
        'hosts' => explode(',', env('RABBITMQ_HOSTS', '')),
        'port' => (int) env('RABBITMQ_PORT'),
        'user' => env('RABBITMQ_USER'),
        'password' => env('RABBITMQ_PASSWORD'),
        'vhost' => env('RABBITMQ_VHOST'),
    ],
    // These names are this program's own; topology.yaml gives them their values.
    'minio' => [
        'endpoint' => env('MINIO_ENDPOINT'),
        'key' => env('MINIO_ACCESS_KEY'),
        'secret' => env('MINIO_SECRET_KEY'),
        'bucket' => env('MINIO_BUCKET'),
    ],
];
