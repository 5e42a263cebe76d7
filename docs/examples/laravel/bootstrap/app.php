<?php

use Illuminate\Contracts;
use Illuminate\Foundation;

// Debian's autoloaders, and one for app/, take the place of Composer's.
require '/usr/share/php/Illuminate/autoload.php';
require '/usr/share/php/PhpAmqpLib/autoload.php';
spl_autoload_register(function (string $class): void {
    if (str_starts_with($class, 'App\\')) {
        require __DIR__.'/../app/'.substr($class, strlen('App\\')).'.php';
    }
});

$app = new Foundation\Application(dirname(__DIR__));
$app->singleton(Contracts\Http\Kernel::class, Foundation\Http\Kernel::class);
$app->singleton(Contracts\Console\Kernel::class, Foundation\Console\Kernel::class);
$app->singleton(Contracts\Debug\ExceptionHandler::class, App\ErrorHandler::class);
$app->booted(fn () => require __DIR__.'/../routes/api.php');
Illuminate\Console\Application::starting(fn ($artisan) => $artisan->resolve(App\ConsumeCommand::class));

return $app;
