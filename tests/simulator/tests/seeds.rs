//! Fixed seeds. Each test starts the program, because a simulated full disk affects the whole process.

use std::process::Command;

fn simulate(arguments: &[&str]) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_mles-simulator"))
        .args(arguments)
        .output()
        .expect("the simulator starts");
    let [report, errors] =
        [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes).into_owned());
    assert!(output.status.success(), "{report}{errors}");
    report
}

/// Without this variable, the long lists of seeds are only sampled.
fn runs_all_seeds() -> bool {
    std::env::var_os("TEST_PART").is_some()
}

/// A run of 200 seeds also checks that they reach every fault and rare state.
#[test]
fn the_first_seeds_pass() {
    let seeds = if runs_all_seeds() { "0..200" } else { "0..20" };
    simulate(&["--seeds", seeds]);
}

fn simulate_one(seed: u64) {
    simulate(&["--seeds", &format!("{seed}..{}", seed + 1)]);
}

#[test]
fn a_guest_gets_exactly_her_messages_in_spite_of_wrong_clocks() {
    for seed in [
        241,
        1_799_180_003_351,
        1_799_215_319_913,
        1_799_215_326_885,
        1_799_414_578_490,
        1_799_403_697_906,
    ] {
        simulate_one(seed);
    }
}

#[test]
fn a_clock_can_be_set_back_while_the_server_starts() {
    simulate_one(1_799_403_697_469);
}

#[test]
fn damage_that_is_found_while_the_clock_is_behind_causes_a_notice() {
    simulate_one(1_799_414_582_339);
}

/// V2.5
#[test]
fn a_loss_follows_the_lost_messages_while_the_counter_is_ahead() {
    simulate_one(1_799_458_573_165);
    simulate_one(1_799_458_573_258);
    simulate_one(1_799_459_504_128);
}

#[test]
fn a_full_disk_and_a_power_cut_after_a_failed_sync_damage_no_file() {
    simulate_one(1_799_463_289_682);
    simulate_one(1_799_548_876_242);
}

/// V4.5, V7.6
#[test]
fn a_later_reader_does_not_get_a_message_that_its_sender_repeats() {
    simulate_one(1_799_561_150_669);
    simulate_one(1_799_563_632_225);
}

/// V4.5
#[test]
fn a_salvaged_file_still_hides_earlier_dates_after_a_wrong_clock() {
    simulate_one(1_799_566_327_119);
}

/// V7.6
#[test]
fn a_damaged_index_makes_no_message_a_repeat_of_itself() {
    simulate_one(1_799_566_327_419);
}

/// V5.3
#[test]
fn a_loss_that_two_peers_report_reaches_both() {
    simulate_one(1_799_566_329_022);
}

/// V4.4
#[test]
fn a_refill_leaves_room_for_the_replay_of_a_large_window() {
    simulate_one(1_799_558_351_239);
}

/// V4.5
#[test]
fn an_invitation_during_a_salvage_reveals_nothing_after_a_wrong_clock() {
    simulate_one(1_799_490_642_989);
}

/// V2.5
#[test]
fn a_message_during_a_salvage_causes_a_notice_after_a_wrong_clock() {
    simulate_one(1_799_490_645_309);
}

/// Z3.6
#[test]
fn a_cursor_from_a_lost_store_causes_a_notice_while_the_counter_is_ahead() {
    simulate_one(1_799_462_356_430);
}

/// V8.6
#[test]
fn a_replica_asks_for_what_its_wrong_clock_has_called_expired() {
    simulate_one(426);
}

#[test]
fn a_page_shows_that_a_full_archive_has_refused_the_newest_message() {
    simulate_one(1_799_403_697_217);
}

#[test]
fn a_connected_member_hears_of_a_loss_after_a_wrong_clock() {
    simulate_one(4_100_175);
}

#[test]
fn a_second_power_cut_leaves_a_damaged_log_as_it_is() {
    simulate_one(1_799_413_000_144);
}

#[test]
fn a_base_client_gets_every_message_of_a_rolling_update() {
    simulate_one(14);
}

#[test]
fn a_peers_loss_does_not_give_a_run_the_stamps_that_its_clock_has_skipped() {
    simulate_one(1_799_414_580_262);
}

#[test]
fn a_second_error_of_a_clock_ends_the_first() {
    simulate_one(1_799_412_998_555);
    simulate_one(1_799_412_998_671);
}

#[test]
fn expired_messages_cause_a_notice_before_the_messages_of_a_lagging_archive() {
    simulate_one(6_001_911);
}

/// V5.3
#[test]
fn a_peer_learns_the_date_of_a_loss_that_follows_a_power_cut() {
    simulate_one(1_799_539_322_418);
}

/// V6.6
#[test]
fn a_poller_gets_a_notice_before_a_message_that_its_server_has_got_back() {
    simulate_one(1_799_539_320_595);
}

/// V8.6
#[test]
fn a_new_archive_keeps_a_message_whose_wrong_date_has_expired() {
    simulate_one(1_799_539_319_841);
}

/// Z3.1
#[test]
fn a_feed_gets_a_late_message_of_another_channel_with_the_time_of_its_cursor() {
    simulate_one(1_799_541_987_567);
}

/// A change of the generator gives these seeds other plans.
#[test]
fn seeds_with_rare_interleavings_pass() {
    let seeds = [
        207, 262, 283, 386, 483, 535, 591, 604, 677, 814, 935, 1055, 1081, 1436, 1482, 1731, 1739,
        1848, 2286, 2315, 2329, 2499, 2905, 2946, 3294, 3371, 5108, 5317, 5606, 5688, 6190, 7350,
        8332, 9469, 9522, 11184, 11729, 11836, 11859, 12368, 18545, 18940, 20769, 21341, 25935,
        26629, 29739, 32069, 38299, 100_934, 103_002, 103_286, 106_249, 106_568, 204_839, 205_747,
        208_369, 208_829, 300_631, 301_429, 302_879, 303_891, 304_756, 304_936, 305_444, 306_405,
        306_649, 307_431, 307_762, 308_539, 309_937, 311_490, 311_570, 311_850, 313_704, 314_757,
        314_995, 403_739, 405_239, 405_433, 408_221, 408_286, 408_975, 502_377, 503_439, 506_557,
        509_800, 512_134, 516_696, 517_907, 520_848, 521_097, 533_368, 541_391, 543_119, 543_298,
        543_527, 561_409, 566_031, 566_089, 602_746, 603_352, 633_408, 723_014, 749_691, 750_199,
        769_746, 771_286, 782_984, 785_439, 822_179, 825_293, 825_939, 851_409, 860_277, 860_832,
        861_625, 862_036, 865_191, 878_918, 900_395, 901_349, 907_209, 908_090, 910_916, 936_045,
        958_847, 959_504, 959_987, 972_081, 1_002_336, 1_004_706, 1_036_503, 1_059_402, 2_001_694,
        3_000_155, 3_007_729, 3_036_889, 3_061_120, 3_073_894, 3_083_511, 3_119_305, 3_129_708,
        3_213_192, 3_215_623, 3_238_529, 3_249_909, 3_310_635, 3_312_846, 4_008_929, 4_015_288,
        4_019_888, 5_001_697, 5_003_419, 5_017_568, 5_020_971, 5_021_719, 5_023_414, 5_027_615,
        5_035_941, 5_043_703, 5_058_765, 5_068_743, 5_091_071, 5_092_840, 5_102_489, 5_103_615,
        5_110_731, 5_138_192, 5_143_447, 5_155_939, 5_157_545, 5_162_377, 5_179_664, 5_213_203,
        5_216_429, 5_232_790, 5_239_634, 5_264_788, 5_272_533, 5_276_049, 5_284_818, 5_297_498,
        5_314_555, 5_314_837, 5_328_824, 5_342_848, 5_342_895, 5_350_077, 5_354_142, 5_359_459,
        5_404_233, 5_416_185, 5_417_856, 5_433_127, 5_442_154, 5_448_522, 5_456_589, 5_467_571,
        5_483_106, 5_496_809, 5_515_782, 5_568_539, 5_571_779, 5_576_684, 5_579_523, 5_567_517,
        5_567_739, 5_608_112, 5_610_642, 5_621_929, 5_629_968, 5_630_106, 5_644_293, 5_644_628,
        5_644_956, 5_647_181, 5_647_620, 5_654_775, 5_668_109, 5_702_885, 5_725_899, 5_735_249,
        5_739_118, 5_748_905, 5_751_396, 5_751_547, 5_753_039, 5_755_537, 5_757_987, 5_759_037,
        5_763_143, 5_900_122, 5_900_861, 6_004_837, 6_000_040, 6_000_056, 6_003_864, 6_005_008,
        6_011_372, 6_022_313, 6_026_457, 6_027_109, 6_027_148, 6_028_841, 6_030_148, 6_033_249,
        6_037_694, 6_040_419, 6_049_824, 7_001_273, 7_001_765, 7_002_553, 7_012_501, 7_012_809,
        7_023_374, 7_100_187, 7_101_287, 1_000_241, 1_000_395, 1_001_901, 2_000_031, 2_001_736,
        3_000_170,
    ];
    // The tier `simulator` derives its seeds from the time.
    let later = [
        1_798_688_922_386,
        1_798_689_410_029,
        1_798_689_707_989,
        1_798_850_795_638,
        1_798_850_795_922,
        1_798_850_797_509,
        1_798_886_147_429,
        1_798_892_279_129,
        1_798_902_630_074,
        1_798_904_728_517,
        1_799_041_068_677,
        1_799_043_703_257,
        1_799_053_187_585,
        1_799_053_188_059,
        1_799_056_510_686,
        1_799_058_026_299,
        1_799_075_624_387,
        1_799_078_254_437,
        1_799_079_833_721,
        1_799_080_586_399,
        1_799_088_836_853,
        1_799_090_408_397,
        1_799_091_446_358,
        1_799_091_647_569,
        1_799_091_653_509,
        1_799_543_114_971,
    ];

    let step = if runs_all_seeds() { 1 } else { 20 };
    (seeds.into_iter().chain(later).step_by(step)).for_each(simulate_one);
}

#[test]
fn a_seed_gives_the_same_frames_at_the_same_times() {
    let story = |seed: u64| simulate(&["--seed", &seed.to_string(), "--frames"]);
    let stories = Vec::from_iter((0..6).map(story));
    assert!(stories == Vec::from_iter((0..6).map(story)));
    assert!(stories[0] != stories[1]);
}
