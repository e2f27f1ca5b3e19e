/* Groups code that an idle server rarely runs. Linux maps a program in blocks of 64 KiB, so this
   code would otherwise become resident with its neighbours. The patterns match mangled names, in
   which each module follows the length of its name. An outdated pattern only costs memory. */
SECTIONS {
    .text.on_demand : {
        /* Commands and clients. */
        *(.text.*mles_commands* .text.*rustyline* .text.*mles_client* .text.*mles_sansio6client*)
        *(.text.*mles_server7operate7control* .text.*mles_server3run5check*)
        *(.text.*mles_server6backup* .text.*mles_server7history8contents*)
        /* Optional features. */
        *(.text.*mles_backbone* .text.*mles_server8backbone*)
        *(.text.*mles_sansio4push* .text.*mles_server4push*)
        *(.text.*mles_server4acme* .text.*instant_acme*)
        *(.text.*ureq* .text.*rustls6client* .text.*rustls..client*)
        *(.text.*brotli* .text.*miniz_oxide* .text.*encoding_rs*)
        *(.text.*mles_sansio7peering*)
        /* Generic code, whose copies are spread over all crates. */
        *(.text.*slice4sort*)
        *(.text.*btree*Balancing* .text.*btree6append*)
        *(.text.*serde_json* .text.*serde_core*)
    }
}
INSERT AFTER .text;
