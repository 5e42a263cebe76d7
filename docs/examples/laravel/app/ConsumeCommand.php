<?php

namespace App;

use Illuminate\Console\Command;
use Illuminate\Support\Facades\DB;
use Illuminate\Support\Facades\Log;
use Throwable;

class ConsumeCommand extends Command
{
    protected $signature = 'products:consume';
    protected $description = "Store each new product's data sheet in the bucket, and mark the product as published";

    public function handle(PublishingQueue $queue, Bucket $bucket): never
    {
        // Retried here and not requeued: RabbitMQ 4 dead-letters a message after 20 deliveries.
        $publish = fn (string $sku) => retry(60, fn () => $this->publish($sku, $bucket), 1000);
        while (true) {
            try {
                $queue->consume($publish);
            } catch (Throwable $error) {
                Log::warning('Connecting to the broker again', ['error' => $error->getMessage()]);
            }
            sleep(1);
        }
    }

    private function publish(string $sku, Bucket $bucket): void
    {
        $product = DB::table('products')->where('sku', $sku)->first();
        if ($product !== null) {
            $bucket->put("sheets/$sku.txt", sprintf("%s\n%.2f EUR\n", $product->name, $product->price_cents / 100));
            DB::table('products')->where('sku', $sku)->update(['state' => 'published']);
        }
    }
}
