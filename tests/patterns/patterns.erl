%% Runs inside RabbitMQ (scripts/compare-patterns). Draws patterns and names from a seed, asks the functions with which RabbitMQ
%% checks permissions, topic permissions, policies and lists, and writes their results to a file for RabbitMqPatternTests.
%%
%% A line has the use, the pattern, and then either "refused" or the names, each after + (matches) or - (does not). Spaces
%% separate the fields, and bytes other than printable ASCII are written as %XX.
-module(patterns).
-export([record/3]).

-define(USER, <<"a.b">>).
-define(HOST, <<"/">>).
-define(ACTOR, <<"patterns">>).
-define(USES, [permission, topic, policy, list]).
-define(CLASSES, ["alpha", "digit", "alnum", "lower", "upper", "xdigit", "word", "space", "punct", "blank", "cntrl", "graph",
                  "print"]).

record(Seed, Count, File) ->
    logger:set_primary_config(level, critical),
    rand:seed(exsss, Seed),
    ok = rabbit_auth_backend_internal:add_user(?USER, <<"password">>, ?ACTOR),
    Random = [random_line(lists:nth(I rem 4 + 1, ?USES)) || I <- lists:seq(1, Count)],
    ok = file:write_file(File, zlib:gzip([class_lines(), Random])).

%% Each class with each byte, because Erlang has character tables of its own.
class_lines() ->
    Classes = ["\\w", "\\W", "\\d", "\\s", "\\b", ".", "[\\xc0-\\xd7]", "[\\xf0-\\xff]", "\\xb5"]
        ++ ["[[:" ++ Sign ++ Name ++ ":]]" || Name <- ?CLASSES, Sign <- ["", "^"]],
    [line(Use, list_to_binary(Class), [<<Byte>> || Byte <- lists:seq(0, 255)]) || Class <- Classes, Use <- [topic, list]].

random_line(Use) ->
    Pattern = case rand:uniform(4) of
                  1 -> [noise() || _ <- lists:seq(1, rand:uniform(7))];
                  _ -> [pick(["", "^", "^"]), pattern(rand:uniform(3)), pick(["", "$"])]
              end,
    line(Use, unicode:characters_to_binary(Pattern), lists:usort([name() || _ <- lists:seq(1, 12)])).

line(Use, Pattern, Names) ->
    Results = case check_of(Use, Pattern) of
                  refused -> ["refused"];
                  Check -> [[case Check(Name) of true -> $+; false -> $- end, escape(Name)] || Name <- Names]
              end,
    [lists:join($\s, [atom_to_list(Use), escape(Pattern) | Results]), $\n].

check_of(permission, Pattern) ->
    try rabbit_auth_backend_internal:set_permissions(?USER, ?HOST, <<>>, <<>>, Pattern, ?ACTOR) of
        ok -> fun(Name) -> rabbit_auth_backend_internal:check_resource_access(user(), resource(queue, Name), read, #{}) end
    catch throw:{error, {invalid_regexp, _, _}} -> refused
    end;
check_of(topic, Pattern) ->
    try rabbit_auth_backend_internal:set_topic_permissions(?USER, ?HOST, <<"x">>, <<>>, Pattern, ?ACTOR) of
        ok -> fun(Key) ->
                  Context = #{routing_key => Key, variable_map => #{<<"username">> => ?USER, <<"vhost">> => ?HOST}},
                  %% A pattern can become invalid when its variables are replaced.
                  (catch rabbit_auth_backend_internal:check_topic_access(user(), resource(topic, <<"x">>), read, Context))
                      =:= true
              end
    catch throw:{error, {invalid_regexp, _, _}} -> refused
    end;
check_of(policy, Pattern) ->
    Policy = [{vhost, ?HOST}, {pattern, Pattern}, {'apply-to', <<"all">>}, {definition, []}, {priority, 0}],
    case rabbit_parameter_validation:regex(<<"pattern">>, Pattern) of
        ok -> fun(Name) -> rabbit_policy:match_all(resource(exchange, Name), [Policy]) =/= [] end;
        _ -> refused
    end;
check_of(list, Pattern) ->
    Check = fun(Name) -> rabbit_mgmt_util:maybe_filter_by_keyword(name, binary_to_list(Pattern), [{name, Name}], "true") end,
    try Check(<<>>) of
        _ -> Check
    catch error:badarg -> refused
    end.

user() -> {auth_user, ?USER, [], none}.

resource(Kind, Name) -> {resource, ?HOST, Kind, Name}.

pattern(0) ->
    case rand:uniform(6) of
        1 -> [$[, pick(["", "", "^"]), [class_item() || _ <- lists:seq(1, rand:uniform(3))], $]];
        2 -> pick(["^", "$", "\\A", "\\z", "\\Z", "\\b", "\\B", "(?i)", "(?-i)", "(?s)", "(?is)", "(?i-s)"]);
        3 -> pick(["\\w", "\\W", "\\d", "\\D", "\\s", "\\S", ".", ".", "{username}", "{vhost}", "{client_id}"]);
        4 -> [pattern(0), quantifier()];
        _ -> pick(["a", "a", "b", "A", "1", "\\.", "-", "\\_", "ü", "Ü", "\\x61", "\\n", "\\Qa.\\E", "\\Q*\\E", "]", "{", ".*"])
    end;
pattern(Depth) ->
    Inner = pattern(Depth - 1),
    case rand:uniform(8) of
        1 -> [$(, Inner, $|, pattern(Depth - 1), $)];
        2 -> [$(, pick(["", "?:", "?i:", "?-i:", "?s:", "?<n>", "?P<m>"]), Inner, $), pick(["", quantifier()])];
        3 -> [$(, pick(["?=", "?!", "?!"]), Inner, $), pick(["", "", "", quantifier()])];
        4 -> [pattern(Depth - 1), $(, pick(["?<=", "?<!"]), pattern(0), $)];
        5 -> [Inner, $|, pattern(Depth - 1)];
        _ -> [Inner, pattern(Depth - 1)]
    end.

class_item() ->
    pick(["a", "b", "A", "a-z", "A-Z", "0-9", "*-a", "-", ".", "_", "^", "]", "[", ":", "\\]", "\\w", "\\W", "\\d", "\\s", "ü",
          "\\Qa-\\E", "[:" ++ pick(?CLASSES) ++ ":]", "[:^" ++ pick(?CLASSES) ++ ":]"]).

quantifier() -> [pick(["*", "+", "?", "{2}", "{0}", "{1,2}", "{2,}", "{,2}"]), pick(["", "", "", "?"])].

%% Pieces of the syntax in any order, also of the syntax that RaftMQ refuses.
noise() ->
    pick([[Each] || Each <- "()[[]]{}|*+?\\^$.-,:=!<>#aabix012ü "]
         ++ ["(?", "(?:", "(?<", "(?<n>", "(?i", "(?>", "(?m)", "(?#", "(*", "[:", ":]", "[.", ".]", "[=", "=]", "[^", "digit",
             "[:digit:]", "\\Q", "\\E", "\\x", "\\1", "\\b", "\\d", "\\h", "\\p{L}", "{2}", "{username}"]).

name() ->
    unicode:characters_to_binary([pick(["a", "a", "a", "b", "A", "B", "1", ".", ".", "-", "_", " ", "\n", "ü", "Ü", "ê", "٣", "]",
                                        "{", "*", ":", "a.b", "/", "{client_id}"])
                                  || _ <- lists:seq(1, rand:uniform(5) - 1)]).

pick(Choices) -> lists:nth(rand:uniform(length(Choices)), Choices).

escape(Bytes) -> [escape_byte(Byte) || <<Byte>> <= Bytes].

escape_byte(Byte) when Byte > $\s, Byte < 127, Byte =/= $% -> Byte;
escape_byte(Byte) -> io_lib:format("%~2.16.0B", [Byte]).
