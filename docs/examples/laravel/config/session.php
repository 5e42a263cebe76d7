<?php

// An API keeps no sessions, but Laravel's validation asks for a driver.
return ['driver' => 'array', 'lifetime' => 1, 'cookie' => 'session'];
