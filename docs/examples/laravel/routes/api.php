<?php

use App\ProductController;
use Illuminate\Support\Facades\Route;

// Laravel 11 and later have this route by themselves.
Route::get('/up', fn () => ['laravel' => app()->version(), 'php' => PHP_VERSION]);

Route::prefix('api/products')->controller(ProductController::class)->group(function () {
    Route::get('/', 'index');
    Route::post('/', 'store');
    Route::get('{sku}', 'show');
    Route::get('{sku}/sheet', 'sheet');
});
