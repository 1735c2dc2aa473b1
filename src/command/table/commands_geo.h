/* commands_geo.h -- the commands about points on the earth.
 * Rows of commands.h; no include guard on purpose. */
/* clang-format off */
COMMAND(GEOADD, "geoadd", WRITE, handle_geoadd, -5, 1, 1, 1, WR | OOM,
        .argument_steps = 20,
        .since = "3.2.0", .group = "geo",
        .complexity = "O(log(N)) for each point, N being those of the set.",
        .categories = "geo", .key_specs = "RW/update@1",
        .syntax = "key@0 [condition=NX|XX] [change=CH] "
                  "(longitude_latitude_member=longitude:double latitude:double "
                  "member)...",
        .summary = "Adds points to a sorted set.")
COMMAND(GEODIST, "geodist", READ, handle_geodist, -4, 1, 1, 1, RD,
        .steps = 200,
        .since = "3.2.0", .group = "geo",
        .complexity = "O(1)",
        .categories = "geo", .key_specs = "RO/access@1",
        .syntax = "key@0 member1 member2 [unit=M|KM|FT|MI]",
        .summary = "Computes the distance between two points.")
COMMAND(GEOHASH, "geohash", READ, handle_geohash, -2, 1, 1, 1, RD,
        .argument_steps = 60,
        .since = "3.2.0", .group = "geo",
        .complexity = "O(1) for each member.",
        .categories = "geo", .key_specs = "RO/access@1",
        .syntax = "key@0 member...",
        .summary = "Returns the geohash strings of points.")
COMMAND(GEOPOS, "geopos", READ, handle_geopos, -2, 1, 1, 1, RD,
        .argument_steps = 300,
        .since = "3.2.0", .group = "geo",
        .complexity = "O(1) for each member.",
        .categories = "geo", .key_specs = "RO/access@1",
        .syntax = "key@0 member...",
        .summary = "Returns the coordinates of points.")
COMMAND(GEORADIUS, "georadius", WRITE, handle_georadius, -6, 1, 1, 1, WR | OOM | MOVABLE,
        .across = ACROSS_LEND, .steps = 1000, .extent = EXTENT_POINTS,
        .since = "3.2.0", .group = "geo",
        .complexity = "O(N+log(M)), N being the points near the area, M all of the set.",
        .categories = "geo", .key_specs = "RO/access@1 OW/update@STORE+6 OW/update@STOREDIST+6",
        .syntax = "key@0 longitude:double latitude:double radius:double "
                  "(unit=M|KM|FT|MI) [WITHCOORD] [WITHDIST] [WITHHASH] [count=(COUNT "
                  "count:integer) [ANY]] [order=ASC|DESC] [STORE key@1] [STOREDIST "
                  "key@2]",
        .summary = "Returns or stores the points within a radius of given coordinates.",
        .doc_flags = "deprecated", .deprecated_since = "6.2.0",
        .replaced_by = "`GEOSEARCH` and `GEOSEARCHSTORE` with `BYRADIUS`")
COMMAND(GEORADIUS_RO, "georadius_ro", READ, handle_georadius, -6, 1, 1, 1, RD,
        .steps = 1000, .may_take_long = true, .extent = EXTENT_POINTS,
        .since = "3.2.10", .group = "geo",
        .complexity = "O(N+log(M)), N being the points near the area, M all of the set.",
        .categories = "geo", .key_specs = "RO/access@1",
        .syntax = "key@0 longitude:double latitude:double radius:double "
                  "(unit=M|KM|FT|MI) [WITHCOORD] [WITHDIST] [WITHHASH] [count=(COUNT "
                  "count:integer) [ANY]] [order=ASC|DESC]",
        .summary = "Returns the points within a radius of given coordinates.",
        .doc_flags = "deprecated", .deprecated_since = "6.2.0",
        .replaced_by = "`GEOSEARCH` with `BYRADIUS`")
COMMAND(GEORADIUSBYMEMBER, "georadiusbymember", WRITE, handle_georadiusbymember, -5, 1, 1, 1,
        WR | OOM | MOVABLE,
        .across = ACROSS_LEND, .steps = 1000, .extent = EXTENT_POINTS,
        .since = "3.2.0", .group = "geo",
        .complexity = "O(N+log(M)), N being the points near the area, M all of the set.",
        .categories = "geo", .key_specs = "RO/access@1 OW/update@STORE+5 OW/update@STOREDIST+5",
        .syntax = "key@0 member radius:double (unit=M|KM|FT|MI) [WITHCOORD] [WITHDIST] "
                  "[WITHHASH] [count=(COUNT count:integer) [ANY]] [order=ASC|DESC] "
                  "[STORE key@1] [STOREDIST key@2]",
        .summary = "Returns or stores the points within a radius of a member.",
        .doc_flags = "deprecated", .deprecated_since = "6.2.0",
        .replaced_by = "`GEOSEARCH` and `GEOSEARCHSTORE` with `BYRADIUS` and `FROMMEMBER`")
COMMAND(GEORADIUSBYMEMBER_RO, "georadiusbymember_ro", READ, handle_georadiusbymember, -5, 1, 1, 1,
        RD,
        .steps = 1000, .may_take_long = true, .extent = EXTENT_POINTS,
        .since = "3.2.10", .group = "geo",
        .complexity = "O(N+log(M)), N being the points near the area, M all of the set.",
        .categories = "geo", .key_specs = "RO/access@1",
        .syntax = "key@0 member radius:double (unit=M|KM|FT|MI) [WITHCOORD] [WITHDIST] "
                  "[WITHHASH] [count=(COUNT count:integer) [ANY]] [order=ASC|DESC]",
        .summary = "Returns the points within a radius of a member.",
        .doc_flags = "deprecated", .deprecated_since = "6.2.0",
        .replaced_by = "`GEOSEARCH` with `BYRADIUS` and `FROMMEMBER`")
COMMAND(GEOSEARCH, "geosearch", READ, handle_geosearch, -7, 1, 1, 1, RD,
        .steps = 1000, .may_take_long = true, .extent = EXTENT_POINTS,
        .since = "6.2.0", .group = "geo",
        .complexity = "O(N+log(M)), N being the points near the area, M all of the set.",
        .categories = "geo", .key_specs = "RO/access@1",
        .syntax = "key@0 (from=FROMMEMBER member|longitude_latitude=FROMLONLAT "
                  "(longitude:double latitude:double)) (by=(circle=(BYRADIUS "
                  "radius:double) (unit=M|KM|FT|MI))|(box=(BYBOX width:double) "
                  "height:double (unit=M|KM|FT|MI))) [order=ASC|DESC] [count=(COUNT "
                  "count:integer) [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]",
        .summary = "Returns the points in a circle or a box.")
COMMAND(GEOSEARCHSTORE, "geosearchstore", WRITE, handle_geosearchstore, -8, 1, 2, 1, WR | OOM,
        .across = ACROSS_LEND, .steps = 1000, .extent = EXTENT_POINTS,
        .since = "6.2.0", .group = "geo",
        .complexity = "O(N+log(M)), N being the points near the area, M all of the set.",
        .categories = "geo", .key_specs = "OW/update@1 RO/access@2",
        .syntax = "destination@0 source@1 (from=FROMMEMBER "
                  "member|longitude_latitude=FROMLONLAT (longitude:double "
                  "latitude:double)) (by=(circle=(BYRADIUS radius:double) "
                  "(unit=M|KM|FT|MI))|(box=(BYBOX width:double) height:double "
                  "(unit=M|KM|FT|MI))) [order=ASC|DESC] [count=(COUNT count:integer) "
                  "[ANY]] [STOREDIST]",
        .summary = "Stores the points in a circle or a box.")
/* clang-format on */
