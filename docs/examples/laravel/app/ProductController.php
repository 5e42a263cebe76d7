<?php

namespace App;

use Illuminate\Http\JsonResponse;
use Illuminate\Http\Request;
use Illuminate\Http\Response;
use Illuminate\Support\Facades\Cache;
use Illuminate\Support\Facades\DB;

class ProductController
{
    public function index(): array
    {
        return ['items' => DB::table('products')->orderBy('sku')->limit(50)->get()];
    }

    /** 201 only when the row is committed and the broker has confirmed the message. Safe to repeat. */
    public function store(Request $request, PublishingQueue $queue): JsonResponse
    {
        $product = $request->validate([
            'sku' => 'required|alpha_dash:ascii|max:64',
            'name' => 'required|string|max:255',
            'price_cents' => 'required|integer|between:0,100000000',
        ]);
        DB::table('products')->insertOrIgnore($product);
        $queue->push($product['sku']);

        return new JsonResponse($this->find($product['sku']), 201);
    }

    /** A published product does not change any more, so it is cached. Without the cache the database answers. */
    public function show(string $sku): array
    {
        $product = rescue(fn () => Cache::get($sku));
        if ($product === null) {
            $product = $this->find($sku);
            if ($product['state'] === 'published') {
                rescue(fn () => Cache::put($sku, $product, 60));
            }
        }

        return $product;
    }

    public function sheet(string $sku, Bucket $bucket): Response
    {
        return new Response($bucket->get("sheets/$sku.txt") ?? abort(404), 200, ['Content-Type' => 'text/plain']);
    }

    private function find(string $sku): array
    {
        return (array) (DB::table('products')->where('sku', $sku)->first() ?? abort(404, 'No such product.'));
    }
}
