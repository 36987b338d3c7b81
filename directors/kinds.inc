// The director kinds: FETTLE_KIND(identifier, fields of core::KindSpec).
FETTLE_KIND(haproxy, .name = "haproxy", .doc = "HAProxy, by its runtime API",
            .options = {{.name = "socket", .type = OptionType::Socket, .required = true,
                         .on_host = true, .doc = "its stats socket: a path, or host:port"},
                        {.name = "backend", .type = OptionType::ServerName, .list = true,
                         .required = true,
                         .doc = "the backend, or several of them, that hold the nodes as servers"},
                        {.name = "requests", .type = OptionType::File,
                         .doc = "a socket that Fettle creates for the request log"}},
            .allow = "haproxy", .title = "HAProxy")
