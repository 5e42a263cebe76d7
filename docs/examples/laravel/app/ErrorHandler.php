<?php

namespace App;

use Illuminate\Foundation\Exceptions\Handler;
use Throwable;

/** An API has no error pages. */
class ErrorHandler extends Handler
{
    protected function shouldReturnJson($request, Throwable $e): bool
    {
        return true;
    }
}
