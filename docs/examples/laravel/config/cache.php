<?php

return [
    'default' => env('CACHE_STORE'),
    'prefix' => 'cache',
    'stores' => ['redis' => ['driver' => 'redis', 'connection' => 'cache']],
];
