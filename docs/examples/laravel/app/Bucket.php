<?php

namespace App;

use RuntimeException;

/** The service's bucket. Debian has no S3 SDK for PHP, so curl signs the requests. */
class Bucket
{
    public function put(string $key, string $content): void
    {
        $this->send('PUT', $key, $content) ?? throw new RuntimeException('The bucket does not exist.');
    }

    /** Null when there is no such object. */
    public function get(string $key): ?string
    {
        return $this->send('GET', $key, '');
    }

    private function send(string $method, string $key, string $content): ?string
    {
        $minio = config('services.minio');
        $path = implode('/', array_map('rawurlencode', explode('/', $key)));
        $request = curl_init("{$minio['endpoint']}/{$minio['bucket']}/$path");
        curl_setopt_array($request, [
            CURLOPT_CUSTOMREQUEST => $method,
            CURLOPT_AWS_SIGV4 => 'aws:amz:us-east-1:s3',
            CURLOPT_USERPWD => "{$minio['key']}:{$minio['secret']}",
            CURLOPT_HTTPHEADER => ['Content-Type: text/plain', 'x-amz-content-sha256: '.hash('sha256', $content)],
            CURLOPT_RETURNTRANSFER => true,
            CURLOPT_TIMEOUT => 5,
        ] + ($method === 'PUT' ? [CURLOPT_POSTFIELDS => $content] : []));
        $body = curl_exec($request);

        return match ($status = curl_getinfo($request, CURLINFO_RESPONSE_CODE)) {
            200 => $body,
            404 => null,
            default => throw new RuntimeException("$method $key answered $status. ".curl_error($request)),
        };
    }
}
