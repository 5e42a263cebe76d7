<?php

namespace App;

use Illuminate\Support\Arr;
use PhpAmqpLib\Channel\AMQPChannel;
use PhpAmqpLib\Connection\AMQPStreamConnection;
use PhpAmqpLib\Message\AMQPMessage;
use PhpAmqpLib\Wire\AMQPTable;
use RuntimeException;

/** The quorum queue of products that wait for their data sheet. A message is a product's SKU. */
class PublishingQueue
{
    private const NAME = 'products.publishing';
    private const CONFIRM_TIMEOUT_S = 3;

    /** Returns when the broker has confirmed the message. */
    public function push(string $sku): void
    {
        $channel = $this->open();
        $refused = fn () => throw new RuntimeException('The broker did not take the message.');
        $channel->set_nack_handler($refused);
        $channel->set_return_listener($refused);
        $channel->confirm_select();
        $channel->basic_publish(new AMQPMessage($sku, ['delivery_mode' => 2]), '', self::NAME, mandatory: true);
        $channel->wait_for_pending_acks_returns(self::CONFIRM_TIMEOUT_S);
    }

    /** Acknowledges each message after $handle has returned. Throws when the connection is lost. */
    public function consume(callable $handle): void
    {
        $channel = $this->open();
        $channel->queue_declare(
            self::NAME, durable: true, auto_delete: false, arguments: new AMQPTable(['x-queue-type' => 'quorum'])
        );
        $channel->basic_qos(0, 10, false);
        $channel->basic_consume(self::NAME, callback: function (AMQPMessage $message) use ($handle) {
            $handle($message->getBody());
            $message->ack();
        });
        $channel->consume();
    }

    /** A channel on the first node that answers. */
    private function open(): AMQPChannel
    {
        $settings = config('services.rabbitmq');
        $nodes = array_map(fn ($host) => ['host' => $host] + $settings, Arr::shuffle($settings['hosts']));
        $options = ['connection_timeout' => 1, 'read_write_timeout' => 130, 'heartbeat' => 60];

        return AMQPStreamConnection::create_connection($nodes, $options)->channel();
    }
}
