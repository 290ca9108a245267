%% Crashes in the way that its argument names.
-module(crash).
-export([main/1, init/1, handle_call/3]).

main(["server"]) ->
    {ok, Server} = gen_server:start(?MODULE, [], []),
    catch gen_server:call(Server, append),
    stop();
main(["process"]) ->
    spawn(fun() -> commit(os:getpid()), ok end),
    stop();
main(_) ->
    commit(os:getpid()),
    ok.

stop() -> timer:sleep(500), halt(1).
commit(Index) -> [] = Index.
init(Log) -> {ok, Log}.
handle_call(append, _, Log) -> {reply, maps:get(os:getpid(), #{log => Log}), Log}.
