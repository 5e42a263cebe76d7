%% Run by file:eval before the broker boots. To find its boot steps, RabbitMQ loads every module of every application
%% that it needs, one by one, and each load walks the tables of all code. Loading the same modules in batches takes
%% 40 % off a start. Larger batches would leave memory behind. What fails here is loaded later, as usual.
Needed = fun
    Walk([], Found) -> Found;
    Walk([App | Rest], Found) when is_map_key(App, Found) -> Walk(Rest, Found);
    Walk([App | Rest], Found) ->
        try
            Folder = filename:join(code:lib_dir(App), "ebin"),
            {ok, [{application, App, Keys}]} = file:consult(filename:join(Folder, atom_to_list(App) ++ ".app")),
            {proplists:get_value(applications, Keys, []), [{M, Folder} || M <- proplists:get_value(modules, Keys)]}
        of {Others, Modules} -> Walk(Others ++ Rest, Found#{App => Modules})
        catch _:_ -> Walk(Rest, Found)
        end
end,
Read = fun(Module, Folder) ->
    File = Folder ++ "/" ++ atom_to_list(Module) ++ ".beam",
    {ok, Code} = prim_file:read_file(File),
    {Module, File, Code}
end,
%% This is most of a start's CPU time, and the broker logs nothing before it ends. Where other processes leave a
%% twentieth of a core, that silence lasts minutes, and would look like a node that hangs.
Report = fun(Module, ReportedAt) ->
    Now = erlang:monotonic_time(second),
    case Now - ReportedAt >= 10 of
        true -> io:format("Still loading code, now ~s~n", [Module]), Now;
        false -> ReportedAt
    end
end,
Load = fun
    Batches([], _) -> ok;
    Batches([{Next, _} | _] = Modules, ReportedAt) ->
        {Batch, Rest} = lists:split(min(10, length(Modules)), Modules),
        {_, Ended} = spawn_monitor(fun() ->
            ok =:= (catch code:atomic_load([Read(M, Folder) || {M, Folder} <- Batch, not erlang:module_loaded(M)]))
                orelse code:ensure_modules_loaded([M || {M, _} <- Batch])
        end),
        receive {'DOWN', Ended, _, _, _} -> Batches(Rest, Report(Next, ReportedAt)) end
end,
Plugins = case file:consult(os:getenv("RABBITMQ_ENABLED_PLUGINS_FILE", "/etc/rabbitmq/enabled_plugins")) of
    {ok, [Enabled]} when is_list(Enabled) -> Enabled;
    _ -> []
end,
%% Code from other folders may replace the release's own.
(os:getenv("RABBITMQ_PLUGINS_DIR", "") ++ os:getenv("RABBITMQ_SERVER_CODE_PATH", "") =:= "")
    andalso Load(lists:append(maps:values(Needed([rabbit, mnesia | Plugins], #{}))), erlang:monotonic_time(second)).
