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

#[test]
fn the_first_seeds_pass_and_reach_every_fault_and_rare_state() {
    simulate(&["--seeds", "0..200"]);
}

fn simulate_one(seed: u64) {
    simulate(&["--seeds", &format!("{seed}..{}", seed + 1)]);
}

/// A change of the generator gives these seeds other plans.
#[test]
fn seeds_with_rare_interleavings_pass() {
    for seed in [
        207, 262, 283, 386, 483, 535, 591, 604, 677, 814, 935, 1055, 1081, 1436, 1482, 1739, 1848,
        2286, 2315, 2329, 2499, 2905, 2946, 3294, 3371, 5108, 5317, 5606, 5688, 6190, 7350, 8332,
        9469, 9522, 11184, 11729, 11859, 12368, 18545, 18940, 20769, 21341, 25935, 26629, 29739,
        32069, 38299, 100_934, 103_002, 103_286, 106_249, 106_568, 204_839, 205_747, 208_369,
        208_829, 300_631, 301_429, 302_879, 303_891, 304_756, 304_936, 305_444, 306_405, 306_649,
        307_431, 307_762, 308_539, 309_937, 311_490, 311_570, 311_850, 313_704, 314_757, 314_995,
        403_739, 405_239, 405_433, 408_221, 408_286, 408_975, 502_377, 503_439, 506_557, 509_800,
        512_134, 516_696, 517_907, 520_848, 521_097, 533_368, 541_391, 543_119, 543_298, 543_527,
        561_409, 566_031, 566_089, 602_746, 603_352, 633_408, 723_014, 749_691, 750_199, 769_746,
        771_286, 782_984, 785_439, 822_179, 825_293, 825_939, 851_409, 860_277, 860_832, 861_625,
        862_036, 865_191, 878_918, 900_395, 901_349, 907_209, 908_090, 910_916, 936_045, 958_847,
        959_504, 959_987, 972_081, 1_002_336, 1_004_706, 1_036_503, 1_059_402, 2_001_694,
        3_000_155, 3_007_729, 3_036_889, 3_061_120, 3_073_894, 3_083_511, 3_119_305, 3_129_708,
        3_213_192, 3_215_623, 3_238_529, 3_249_909, 3_310_635, 3_312_846, 4_008_929, 4_015_288,
        4_019_888, 5_001_697, 5_003_419, 5_017_568, 5_020_971, 5_021_719, 5_023_414, 5_027_615,
        5_035_941, 5_043_703, 5_058_765, 5_068_743, 5_091_071, 5_092_840, 5_102_489, 5_103_615,
        5_110_731, 5_138_192, 5_143_447, 5_155_939, 5_157_545, 5_162_377, 5_179_664, 5_213_203,
        5_216_429, 5_232_790, 5_239_634, 5_264_788, 5_272_533, 5_276_049, 5_284_818, 5_297_498,
        5_314_555, 5_314_837, 5_328_824, 5_342_848, 5_342_895, 5_350_077, 5_354_142, 5_359_459,
    ] {
        simulate_one(seed);
    }
    // The tier `simulator` derives its seeds from the time.
    simulate_one(1_798_688_922_386);
    simulate_one(1_798_689_410_029);
    simulate_one(1_798_689_707_989);
}

#[test]
fn a_seed_gives_the_same_frames_at_the_same_times() {
    let story = |seed: u64| simulate(&["--seed", &seed.to_string(), "--frames"]);
    let stories = Vec::from_iter((0..6).map(story));
    assert!(stories == Vec::from_iter((0..6).map(story)));
    assert!(stories[0] != stories[1]);
}
