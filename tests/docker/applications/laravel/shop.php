<?php
// Takes orders, and ships them from Laravel's database queue. A job has only its order's key.

use Illuminate\Contracts;
use Illuminate\Database\Eloquent\Model;
use Illuminate\Foundation;
use Illuminate\Http\Request;
use Illuminate\Queue;
use Illuminate\Support\Facades\DB;
use Illuminate\Support\Facades\Route;
use Symfony\Component\Console;

require '/usr/share/php/Illuminate/autoload.php';

class Order extends Model
{
    public $timestamps = false;
    protected $guarded = [];
}

class Ship implements Contracts\Queue\ShouldQueue
{
    use Queue\InteractsWithQueue, Queue\SerializesModels;

    public function __construct(public Order $order)
    {
    }

    public function handle(): void
    {
        if (env('DELETE_FIRST')) {
            $this->delete();
        }
        usleep(500_000);
        DB::table('parcels')->insertOrIgnore(['note' => $this->order->note]);
    }
}

function application_settings(): array
{
    return ['env' => 'production', 'providers' => Illuminate\Support\ServiceProvider::defaultProviders()->toArray()];
}

$app = new Foundation\Application(__DIR__);
$app->singleton(Contracts\Http\Kernel::class, Foundation\Http\Kernel::class);
$app->singleton(Contracts\Console\Kernel::class, Foundation\Console\Kernel::class);
$app->singleton(Contracts\Debug\ExceptionHandler::class, Foundation\Exceptions\Handler::class);
$app->afterBootstrapping(Foundation\Bootstrap\LoadConfiguration::class, fn () => config([
    'database' => ['default' => 'main', 'connections' => ['main' => ['url' => env('DATABASE_URL')]]],
    'queue' => [
        'default' => 'database',
        'connections' => ['database' => ['driver' => 'database', 'table' => 'jobs', 'queue' => 'default', 'retry_after' => 90]],
        'failed' => ['driver' => 'null'],
    ],
    'cache' => ['default' => 'array', 'stores' => ['array' => ['driver' => 'array']]],
    'logging' => ['default' => 'errorlog', 'channels' => ['errorlog' => ['driver' => 'errorlog']]],
    'session' => ['driver' => 'array', 'lifetime' => 1],
    'view' => ['paths' => [], 'compiled' => '/tmp'],
]));
$app->booted(function () {
    Route::get('/', fn () => 'shop');
    Route::post('/orders', fn (Request $request) => DB::transaction(function () use ($request) {
        app('queue')->push(new Ship($order = Order::create(['note' => $request->input('note')])));

        return $order;
    }));
});

if (PHP_SAPI === 'cli') {
    exit($app->make(Contracts\Console\Kernel::class)->handle(new Console\Input\ArgvInput, new Console\Output\ConsoleOutput));
}
$app->make(Contracts\Http\Kernel::class)->handle(Request::capture())->send();
