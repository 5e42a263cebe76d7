<?php

use Illuminate\Database\Migrations\Migration;
use Illuminate\Database\Schema\Blueprint;
use Illuminate\Support\Facades\Schema;

return new class extends Migration
{
    public function up(): void
    {
        Schema::create('products', function (Blueprint $table) {
            $table->string('sku', 64)->primary();
            $table->string('name');
            $table->unsignedInteger('price_cents');
            $table->string('state', 16)->default('draft');
        });
    }

    public function down(): void
    {
        Schema::drop('products');
    }
};
